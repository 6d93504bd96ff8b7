//! What `kdissect proxy` and `kdissect send` have in common: options for TLS, and for showing messages in
//! full.

pub mod recording;
pub mod spool;
pub mod tested_command;

use std::env;
use std::path::{Path, PathBuf};

use clap::Parser;

use super::arguments::options::{Args, ColorArgs, DocsArg, RecordSchemaArgs, SchemaArgs, ViewArg};
use super::exit::Error;
use super::output::output_files;
use super::terminal::streams::say;
use kdissect::network::client::properties::Properties;
use kdissect::network::stores::StoreLocation;
use kdissect::network::{Tls, TlsSettings};
use kdissect::support::{escape, text_file};

/// The maximum size of a properties file, in bytes.
const MAX_PROPERTIES: u64 = 1 << 20;

/// Options for TLS to brokers.
#[derive(clap::Args, Debug)]
#[command(next_help_heading = "TLS to the brokers")]
pub struct TlsArgs {
    /// Use TLS, and trust the system's certificate authorities. The other TLS options imply it
    #[arg(long)]
    tls: bool,

    /// Trust the certificates in this PEM, PKCS #12 or JKS file instead
    #[arg(long, value_name = "FILE", alias = "ca", alias = "cacert")]
    ca_file: Option<PathBuf>,

    /// Authenticate with the client certificate in this PEM, PKCS #12 or JKS file
    #[arg(long, value_name = "FILE")]
    cert: Option<PathBuf>,

    /// Private key for --cert, if it is in another file. Passwords come from -F, or from the environment variables
    /// KDISSECT_SSL_KEY_PASSWORD, KDISSECT_SSL_KEYSTORE_PASSWORD and KDISSECT_SSL_TRUSTSTORE_PASSWORD
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,

    /// Accept any certificate. A man in the middle can then read passwords and records
    #[arg(long, conflicts_with = "ca_file")]
    insecure: bool,
}

impl TlsArgs {
    /// `None` if no option asks for TLS.
    pub fn settings(&self) -> Option<TlsSettings> {
        let has_file = self.ca_file.is_some() || self.cert.is_some() || self.key.is_some();
        (self.tls || self.insecure || has_file).then(|| TlsSettings {
            trusted: self.ca_file.iter().cloned().map(StoreLocation::File).collect(),
            certificate: self.cert.clone().map(StoreLocation::File),
            key: self.key.clone().map(StoreLocation::File),
            is_insecure: self.insecure,
            ..TlsSettings::default()
        })
    }
}

/// Reads the properties file of a client, if there is one, and the variables that override it.
///
/// # Errors
/// If the file cannot be read.
pub fn properties(path: Option<&Path>) -> Result<Properties, Error> {
    let read = |path: &Path| {
        text_file::read(path, MAX_PROPERTIES)
            .map_err(|error| Error(format!("{}: {error}", escape::file_name(path))))
    };
    let text = path.map(read).transpose()?.unwrap_or_default();
    let variable = |name: &str| env::var(name).ok();
    Ok(Properties::parse(&text).with_providers(variable).with_variables(variable))
}

/// Reads the files for TLS.
///
/// # Errors
/// If one cannot be used, or is an output.
pub fn tls(settings: Option<&TlsSettings>) -> Result<Option<Tls>, Error> {
    let Some(settings) = settings else { return Ok(None) };
    settings.files().try_for_each(output_files::protect)?;
    if settings.is_insecure {
        say("warning: certificates are not verified, so a man in the middle can impersonate the broker");
    } else if settings.skips_name {
        say("warning: ssl.endpoint.identification.algorithm disables hostname verification, so any trusted \
             certificate is accepted");
    }
    let tls = Tls::new(settings).map_err(Error)?;
    for warning in tls.warnings() {
        say(format!("warning: {warning}"));
    }
    Ok(Some(tls))
}

/// Options for messages that are shown in full.
#[derive(clap::Args, Debug)]
#[command(next_help_heading = "Output")]
pub struct TreeArgs {
    /// Show this part of each message
    #[arg(long, value_enum)]
    pub view: Option<ViewArg>,

    /// Amount of field documentation to show
    #[arg(long, value_enum, default_value_t = DocsArg::Short)]
    docs: DocsArg,

    /// Show long strings and bytes in full
    #[arg(long)]
    full_values: bool,
}

impl TreeArgs {
    /// The arguments with which `kdissect FILE` shows the same.
    pub fn of_main_command(
        &self,
        color: &ColorArgs,
        schemas: &SchemaArgs,
        values: &RecordSchemaArgs,
    ) -> Args {
        let defaults = Args::parse_from(["kdissect"]);
        let mut args =
            Args { color: color.clone(), schemas: schemas.clone(), values: values.clone(), ..defaults };
        args.output.view = self.view.unwrap_or(ViewArg::Tree);
        (args.output.docs, args.output.full_values) = (self.docs, self.full_values);
        args
    }
}
