//! The picture that an account has chosen for itself.

use std::fmt;
use std::sync::Arc;

use base64ct::{Base64, Encoding as _};
use sha2::{Digest as _, Sha256};

use super::{FileHash, FileKind};
use crate::grammar::{ErrCode, Refusal};
use crate::limits::PICTURE_BYTES_MAX;

/// The bytes of a small PNG, JPEG or WebP file. Only the first ones are checked, because nothing here decodes it. `Display` prints them
/// in base64. Cheap to clone.
#[derive(Clone, PartialEq, Eq)]
pub struct Picture(Arc<[u8]>);

impl Picture {
    /// The length of the longest picture in base64.
    pub const PRINTED_BYTES_MAX: usize = PICTURE_BYTES_MAX.div_ceil(3) * 4;

    /// Validates a picture that a client supplied.
    pub fn new(bytes: &[u8]) -> Result<Self, Refusal> {
        if bytes.len() > PICTURE_BYTES_MAX {
            return Err(Self::too_long());
        }
        match FileKind::of(bytes) {
            FileKind::Png | FileKind::Jpeg | FileKind::Webp => Ok(Self(bytes.into())),
            FileKind::Gif | FileKind::Avif | FileKind::Other => Err(Refusal::bad_request(
                "the body is not a PNG, JPEG or WebP file; curl sends a file with --data-binary @FILE",
            )),
        }
    }

    /// Builds the refusal of a picture that has too many bytes.
    pub fn too_long() -> Refusal {
        Refusal::new(ErrCode::TooLong, format!("a picture has at most {PICTURE_BYTES_MAX} bytes; make it smaller"))
    }

    /// Parses what `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        Self::new(&Base64::decode_vec(printed).ok()?).ok()
    }

    /// Returns the bytes of the file.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns the type of the file.
    pub fn kind(&self) -> FileKind {
        FileKind::of(&self.0)
    }

    /// Computes the SHA-256 of the file.
    pub fn hash(&self) -> FileHash {
        FileHash(Sha256::digest(&self.0).into())
    }
}

impl fmt::Display for Picture {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Base64::encode_string(&self.0))
    }
}

impl fmt::Debug for Picture {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes of {}", self.0.len(), self.kind().media_type())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_small_png_jpeg_or_webp_file_is_a_picture() {
        let jpeg = |bytes: usize| [&b"\xff\xd8\xff"[..], &vec![7; bytes - 3]].concat();
        for good in [&b"\x89PNG\r\n\x1a\n"[..], b"RIFF\x24\0\0\0WEBPVP8 ", &jpeg(PICTURE_BYTES_MAX)] {
            let picture = Picture::new(good).expect("a picture");
            assert!(picture.to_string().len() <= Picture::PRINTED_BYTES_MAX);
            assert_eq!(Picture::parse(&picture.to_string()), Some(picture));
        }
        for (bad, code) in [
            (&b""[..], ErrCode::BadRequest),
            (b"GIF89a\x01", ErrCode::BadRequest),
            (b"\0\0\0\x20ftypavif\0\0\0\0avifmif1miafMA1B", ErrCode::BadRequest),
            (b"<svg xmlns='http://www.w3.org/2000/svg'/>", ErrCode::BadRequest),
            (&jpeg(PICTURE_BYTES_MAX + 1), ErrCode::TooLong),
        ] {
            assert_eq!(Picture::new(bad).map_err(|refusal| refusal.code), Err(code));
        }
    }
}
