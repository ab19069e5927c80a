//! An external merge sort: records are sorted in memory in runs, which are written to a temporary file and merged when they are read.
//!
//! SQLite could sort them too, but it writes and frees its temporary files all at once, which stalls the disk.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::io::{self, BufRead, BufReader, Read as _, Write as _};
use std::ops::Range;

use crate::error::Result;
use crate::scratch::ScratchWriter;

/// The read buffer of each run during the merge.
const READ_BYTES: usize = 32 << 10;

/// Sorts byte strings by keys of `N` numbers.
pub(super) struct Sorter<const N: usize> {
    run_bytes: usize,
    /// The records that are not written yet, with the places of their values in `values`.
    pending: Vec<([u64; N], Range<usize>)>,
    values: Vec<u8>,
    /// Each record is its key, the length of its value, and the value.
    file: ScratchWriter,
    runs: Vec<Range<u64>>,
}

impl<const N: usize> Sorter<N> {
    /// Creates a sorter that keeps about `run_bytes` of records in memory.
    pub fn new(run_bytes: usize) -> io::Result<Self> {
        Ok(Self { run_bytes, pending: Vec::new(), values: Vec::new(), file: ScratchWriter::new()?, runs: Vec::new() })
    }

    pub fn add(&mut self, key: [u64; N], value: &[u8]) -> io::Result<()> {
        let start = self.values.len();
        self.values.extend_from_slice(value);
        self.pending.push((key, start..self.values.len()));
        if self.values.len() + size_of_val(self.pending.as_slice()) >= self.run_bytes {
            self.write_run()
        } else {
            Ok(())
        }
    }

    fn write_run(&mut self) -> io::Result<()> {
        let start = self.file.length();
        self.pending.sort_unstable_by_key(|(key, _)| *key);
        for (key, value) in self.pending.drain(..) {
            self.file.write_all(key.map(u64::to_le_bytes).as_flattened())?;
            self.file.write_all(&value.len().to_le_bytes())?;
            self.file.write_all(&self.values[value])?;
        }
        self.values.clear();
        self.runs.push(start..self.file.length());
        Ok(())
    }

    /// Passes all records to `visit`, in the order of their keys.
    pub fn visit(&mut self, mut visit: impl FnMut([u64; N], &[u8]) -> Result<()>) -> Result<()> {
        self.write_run()?;
        let file = self.file.share()?;
        let open =
            |run: &Range<u64>| BufReader::with_capacity(READ_BYTES, file.reader(run.start).take(run.end - run.start));
        let mut runs: Vec<_> = self.runs.iter().map(open).collect();
        let mut next_keys = BinaryHeap::new();
        for (at, run) in runs.iter_mut().enumerate() {
            next_keys.extend(read_key(run)?.map(|key| Reverse((key, at))));
        }
        let mut value = Vec::new();
        while let Some(Reverse((key, at))) = next_keys.pop() {
            let run = &mut runs[at];
            let mut length = [0; size_of::<usize>()];
            run.read_exact(&mut length)?;
            value.resize(usize::from_le_bytes(length), 0);
            run.read_exact(&mut value)?;
            visit(key, &value)?;
            next_keys.extend(read_key(run)?.map(|key| Reverse((key, at))));
        }
        Ok(())
    }
}

/// Reads the key of a run's next record, or returns `None` at its end.
fn read_key<const N: usize>(run: &mut impl BufRead) -> io::Result<Option<[u64; N]>> {
    if run.fill_buf()?.is_empty() {
        return Ok(None);
    }
    let mut key = [[0; 8]; N];
    run.read_exact(key.as_flattened_mut())?;
    Ok(Some(key.map(u64::from_le_bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_visit_has_all_records_in_order_whatever_the_size_of_a_run() {
        let record = |n: u64| ([n * 7_919 % 101, n], n.to_string().repeat(n as usize % 50).into_bytes());
        for (count, run_bytes) in [(0, 1), (20, 1), (3_000, 5_000), (3_000, 100_000), (3_000, usize::MAX)] {
            let mut records: Vec<_> = (0..count).map(record).collect();
            let mut sorter = Sorter::new(run_bytes).expect("a temporary file");
            records.iter().try_for_each(|(key, value)| sorter.add(*key, value)).expect("written");
            assert!(sorter.values.len() < run_bytes);
            records.sort_unstable();
            for _ in 0..2 {
                let mut visited = Vec::new();
                let keep = |key, value: &[u8]| {
                    visited.push((key, value.to_vec()));
                    Ok(())
                };
                sorter.visit(keep).expect("read");
                assert!(visited == records, "{count} records in runs of {run_bytes} bytes");
            }
        }
    }
}
