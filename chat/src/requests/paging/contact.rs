//! The request `contact`.

use super::fields::fields;
use crate::core::rights::Deed;
use crate::pager::ContactRequest;
use crate::requests::arguments::BadArguments;
use crate::requests::{Op, OpKind, ReplyShape, Request};
use crate::types::Name;
use crate::types::pager::{ContactMethod, ServiceId};

pub(crate) const CONTACT: Op = Op {
    name: "contact",
    deeds: &[Deed::ManageOwnAccount],
    kind: |args| if matches!(args, "" | "qr") || args.starts_with('#') { OpKind::Read } else { OpKind::Unkeyed },
    help: "contact[|#room]: your phones, or who has one; contact|ntfy or contact|pushover|key: adds one; contact|action|method: test, \
           confirm or remove; contact|#room|verdict: whether it can page; contact|qr: your ntfy topic as a QR code",
    examples: &["contact", "contact|#ops|verdict", "contact|test|ntfy"],
    reply: ReplyShape::Pages(&["service", "contact", "reach", "reach_tested", "finding", "qr"]),
    read: |args| parse(args).map(Request::Contact),
};

/// No error quotes an argument, because it may be a key.
fn parse(args: &str) -> Result<ContactRequest, BadArguments> {
    let malformed = |mistake: &str| BadArguments::Malformed(mistake.to_owned());
    let method =
        |word| ContactMethod::from_token(word).ok_or_else(|| malformed("the method is not ntfy, pushover or push"));
    Ok(match fields(args)? {
        [room, "verdict"] if room.starts_with('#') => ContactRequest::Verdict(Name::fold_room(room)?),
        ["", ""] => ContactRequest::List,
        [room, ""] if room.starts_with('#') => ContactRequest::Reach(Name::fold_room(room)?),
        ["ntfy", ""] => ContactRequest::AddNtfy,
        ["ntfy", _] => return Err(malformed("the server chooses the topic")),
        ["pushover", key] => ContactRequest::AddPushover(
            ServiceId::pushover_key(key).ok_or_else(|| malformed("a Pushover user key has 30 letters and digits"))?,
        ),
        ["remove", word] => ContactRequest::Remove(method(word)?),
        ["confirm", word] => ContactRequest::Confirm(method(word)?),
        ["test", word] => ContactRequest::Test(method(word)?),
        ["qr", ""] => ContactRequest::Qr,
        ["tested", ""] => ContactRequest::Tested,
        _ => return Err(malformed("the action is not ntfy, pushover, test, confirm or remove")),
    })
}
