//! What a session knows of the company login.

/// The settings of the company login. The default stands for a cluster without one.
#[derive(Clone, Default)]
pub struct CompanyLogin {
    /// The addresses to which the provider may send a browser.
    pub redirect_uris: Vec<String>,
    /// The provider's URL.
    pub issuer: String,
}

impl std::fmt::Debug for CompanyLogin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CompanyLogin").field("issuer", &self.issuer).finish_non_exhaustive()
    }
}
