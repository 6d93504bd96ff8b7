//! Finds programs on Windows, where the standard library only tries `.exe`, but `npm` and `mvn` are batch files.

use std::env;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

/// The extensions of the files that can be started directly, in the default order of `PATHEXT`.
const EXTENSIONS: [&str; 4] = [".com", ".exe", ".bat", ".cmd"];

/// Finds a program that is named without its extension. `search_path` is the value of `PATH`.
pub fn find(program: &Path, search_path: &OsStr) -> Option<PathBuf> {
    if program.components().count() > 1 {
        return add_extension(program);
    }
    env::split_paths(search_path)
        .filter(|folder| !folder.as_os_str().is_empty())
        .find_map(|folder| add_extension(&folder.join(program)))
}

fn add_extension(program: &Path) -> Option<PathBuf> {
    let files = EXTENSIONS.map(|extension| {
        let mut file = program.to_owned();
        file.as_mut_os_string().push(extension);
        file
    });
    files.into_iter().find(|file| file.is_file())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn npm_is_the_batch_file_in_the_first_folder() {
        let root = tempfile::tempdir().unwrap();
        let at = |name: &str| root.path().join(name);
        for folder in ["a", "b", "a/go.exe"] {
            fs::create_dir(at(folder)).unwrap();
        }
        for file in ["a/npm", "a/npm.cmd", "b/npm.exe", "b/go.cmd", "b/go.exe", "b/py3.12.bat", "b/script"] {
            fs::write(at(file), "").unwrap();
        }
        let search_path = env::join_paths([at("a"), at("b")]).unwrap();
        let found = |name: &str| find(Path::new(name), &search_path);
        assert_eq!(found("npm"), Some(at("a/npm.cmd")));
        assert_eq!(found("go"), Some(at("b/go.exe")));
        assert_eq!(found("py3.12"), Some(at("b/py3.12.bat")));
        assert_eq!(find(&at("b/npm"), &search_path), Some(at("b/npm.exe")));
        for name in ["npm.cmd", "./npm", "script", "absent"] {
            assert_eq!(found(name), None, "{name}");
        }
    }
}
