//! A value with all its earlier versions.

/// The versions of a value, each with the id from which it applies. Before the first one, the value is the default.
#[derive(Clone, Debug, Default)]
pub struct Timeline<T>(Vec<(u64, T)>);

impl<T: Clone + Default> Timeline<T> {
    /// Returns the value as of an id.
    pub fn at(&self, id: u64) -> T {
        self.0.iter().rfind(|(since, _)| *since <= id).map(|(_, value)| value.clone()).unwrap_or_default()
    }

    pub fn now(&self) -> T {
        self.at(u64::MAX)
    }

    /// Returns the versions that began after an id, except for the present one.
    pub fn replaced_after(&self, id: u64) -> impl Iterator<Item = &T> {
        self.0.iter().rev().skip(1).take_while(move |(since, _)| *since > id).map(|(_, value)| value)
    }

    /// Begins a new version, which starts as a copy of the present one.
    pub fn change(&mut self, id: u64) -> &mut T {
        self.0.push((id, self.now()));
        &mut self.0.last_mut().expect("it was just added").1
    }
}
