//! `kdissect site`: the protocol as a static site.

use std::fs;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use crate::cli::arguments::options::SchemaArgs;
use crate::cli::arguments::settings;
use crate::cli::exit::{Error, Outcome};
use crate::cli::output::output_files;
use crate::cli::terminal::streams::say;
use kdissect::learn::render::site::Site;
use kdissect::support::escape;

const EXAMPLES: &str = "\
Example:
  kdissect site -o kafka-protocol
  xdg-open kafka-protocol/index.html";

/// The module that `.ci/package` builds into the program. Cargo cannot build it in the same run, since it has
/// another target.
#[cfg(builtin_wasm)]
const BUILTIN_WASM: Option<&[u8]> = Some(include_bytes!(env!("KDISSECT_BUILTIN_WASM")));
#[cfg(not(builtin_wasm))]
const BUILTIN_WASM: Option<&[u8]> = None;

/// Arguments of `kdissect site`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct SiteArgs {
    /// Write the site to this directory, which is created if it does not exist
    #[arg(short, long, value_name = "DIR", help_heading = "Output")]
    pub output: PathBuf,

    /// The WebAssembly module for the playground and for dissecting files in the browser.
    /// In a checkout, web/build.sh builds it; a packaged kdissect already includes it
    #[arg(long, value_name = "FILE")]
    pub wasm: Option<PathBuf>,

    #[command(flatten)]
    pub schemas: SchemaArgs,
}

/// Runs `kdissect site`.
///
/// # Errors
/// If a file cannot be written.
pub fn run(args: &SiteArgs) -> Result<Outcome, Error> {
    let failed = |path: &Path, error| Error(format!("{}: {error}", escape::file_name(path)));
    let mut site = Site::new(settings::catalogue(&args.schemas)?);
    if let Some(path) = &args.wasm {
        site = site.with_module(fs::read(path).map_err(|error| failed(path, error))?);
    } else if let Some(module) = BUILTIN_WASM {
        site = site.with_module(module.to_vec());
    }
    let pages = site.pages();
    for page in &pages {
        if let Some(directory) = args.output.join(site.path(*page)).parent().filter(|path| !path.is_dir()) {
            fs::create_dir_all(directory).map_err(|error| failed(directory, error))?;
        }
    }
    // Each thread takes the next page until there is none left.
    let next = AtomicUsize::new(0);
    let write = || {
        while let Some(page) = pages.get(next.fetch_add(1, Ordering::Relaxed)) {
            let path = args.output.join(site.path(*page));
            output_files::create(&path)
                .and_then(|file| {
                    let mut out = BufWriter::new(file);
                    site.write(&mut out, *page)?;
                    out.flush()
                })
                .map_err(|error| failed(&path, error))?;
        }
        Ok(())
    };
    let threads = thread::available_parallelism().map_or(1, |count| count.get());
    let results: Vec<Result<(), Error>> = thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|_| scope.spawn(write)).collect();
        // A panic goes on in this thread.
        workers
            .into_iter()
            .map(|worker| worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
            .collect()
    });
    results.into_iter().collect::<Result<(), Error>>()?;
    if args.wasm.is_none() && BUILTIN_WASM.is_none() {
        say(
            "note: the site has no playground; to add it, build the module with web/build.sh and pass it with --wasm",
        );
    }
    Ok(Outcome::Fine)
}
