//! A large file is uploaded at the far site.

use std::time::{Duration, Instant};

use super::host::{account, http};
use super::scenario::Scenario;
use crate::DrillError;
use crate::sites::{RoundTrips, SITES};
use crate::stage::DrillRun;

/// The site of the upload.
const FAR: u16 = 3;
const FILE_BYTES: usize = 5_000_000;
const UPLOAD_LIMIT: Duration = Duration::from_secs(7);
/// The distances in the short form. Here a transfer that waits for each part misses even the generous time limit.
const FARTHER: RoundTrips = RoundTrips([20, 240, 240]);

/// Uploads a file, and downloads it from every replica.
pub fn upload(stage: &mut DrillRun) -> Result<(), DrillError> {
    Scenario::run(stage, |scenario| {
        if scenario.stage.options.short {
            scenario.sites().set_round_trips(FARTHER);
        }
        // The first file of a cluster also enables the format for files.
        post_file(b"a small file")?;
        let mut file = vec![0; FILE_BYTES];
        fastrand::Rng::with_seed(scenario.stage.options.seed).fill(&mut file);
        let term = scenario.term()?;
        let started = Instant::now();
        scenario.stage.mark_fault("upload at site 3");
        let id = post_file(&file)?;
        let took = started.elapsed();
        scenario.report_times("upload_ms", &[took]);
        scenario.check_time("the upload", took, UPLOAD_LIMIT);
        for site in SITES {
            let response = http(site, FAR, &format!("GET /files/{id}"), &[])?;
            let status = response.status;
            let bytes = response.body.len();
            let wrong = format!("the download at site {site} differs from the upload: status {status}, {bytes} bytes");
            scenario.stage.check(status == 200 && response.body == file, &wrong);
        }
        scenario.report_times("at_all_sites_ms", &[started.elapsed()]);
        scenario.check_no_election(term, "the upload")
    })
}

/// Returns the id of the file's message.
fn post_file(file: &[u8]) -> Result<u64, DrillError> {
    let request = format!("POST /users/{}?file=drill.bin", account(1));
    let response = http(FAR, FAR, &request, file)?;
    let id = String::from_utf8_lossy(&response.body).split('|').nth(3).and_then(|id| id.parse().ok());
    id.filter(|_| response.status == 200).ok_or_else(|| DrillError::Refused { request, answer: response.to_string() })
}
