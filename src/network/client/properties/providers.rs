//! Placeholders such as `${file:/run/secrets.properties:password}`, which config providers replace (KIP-297).

use std::path::Path;
use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::{Properties, syntax};
use crate::support::{escape, text_file};

/// The maximum size of a file that a placeholder names, in bytes.
const MAX_FILE: u64 = 1 << 20;
const PACKAGE: &str = "org.apache.kafka.common.config.provider.";
/// Only these settings are used, so the files that others name are not opened.
const USED: [&str; 5] = ["bootstrap.", "enable.ssl.", "sasl.", "security.", "ssl."];

/// A provider, a path, which can be missing, and a key.
static PLACEHOLDER: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\$\{([^}:]*):(?:([^}:]*):)?([^}]*)\}").expect("the tests use it"));

impl Properties {
    /// Replaces the placeholders of Kafka's providers for files, directories and the environment. A setting
    /// with any other placeholder is refused once it is used.
    pub fn with_providers(mut self, variable: impl Fn(&str) -> Option<String>) -> Properties {
        let mut resolved = Vec::new();
        for (key, value) in &self.settings {
            if let Ok(value) = value
                && USED.iter().any(|prefix| key.starts_with(prefix))
            {
                resolved.push((key.clone(), self.resolve(value, &variable)));
            }
        }
        self.settings.extend(resolved);
        self
    }

    fn resolve(&self, value: &str, variable: &dyn Fn(&str) -> Option<String>) -> Result<String, String> {
        let (mut text, mut end) = (String::new(), 0);
        for found in PLACEHOLDER.captures_iter(value) {
            let place = found.get(0).expect("the whole match").range();
            text += &value[end..place.start];
            text += &self.provide(&found, variable)?;
            end = place.end;
        }
        Ok((text + &value[end..]).trim().to_owned())
    }

    fn provide(
        &self,
        found: &Captures<'_>,
        variable: &dyn Fn(&str) -> Option<String>,
    ) -> Result<String, String> {
        let (name, key) = (&found[1], &found[3]);
        let path = Path::new(found.get(2).map_or("", |path| path.as_str()));
        // Without its provider, the text can be part of a password, so it is not quoted.
        if !self.get("config.providers")?.unwrap_or_default().split(',').any(|known| known.trim() == name) {
            return Err("it has a placeholder whose provider is not in config.providers".to_owned());
        }
        let setting = escape::line(&format!("config.providers.{name}")).into_owned();
        // Parameters restrict what a provider may read.
        self.refuse_others(&format!("config.providers.{name}.param."), [&[], &[]])?;
        let read = |path: &Path| {
            text_file::read(path, MAX_FILE).map_err(|error| {
                format!("cannot resolve its placeholder: {}: {error}", escape::file_name(path))
            })
        };
        let class = self.get(&format!("config.providers.{name}.class"))?;
        let value = match class.and_then(|class| class.strip_prefix(PACKAGE)) {
            Some("FileConfigProvider") => {
                let entries = syntax::entries(&read(path)?, &[]);
                entries.into_iter().rfind(|entry| entry.key == key).map(|entry| entry.value)
            }
            Some("DirectoryConfigProvider") if !key.contains(['/', '\\']) => Some(read(&path.join(key))?),
            Some("DirectoryConfigProvider") => None,
            Some("EnvVarConfigProvider") => variable(key),
            _ => {
                return Err(format!(
                    "{setting}.class must be Kafka's FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider"
                ));
            }
        };
        value.ok_or_else(|| format!("{setting} has no value for the placeholder {}", escape::quoted(key)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_placeholder_is_replaced_or_refused() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("secrets"), "password=hush\n").unwrap();
        let password = |providers: &str, placeholder: &str| {
            let text = format!(
                "config.providers={providers}\nconfig.providers.f.class={PACKAGE}FileConfigProvider\n\
                 config.providers.d.class={PACKAGE}DirectoryConfigProvider\n\
                 config.providers.e.class={PACKAGE}EnvVarConfigProvider\nconfig.providers.v.class=a.Vault\n\
                 sasl.password=<{}>",
                placeholder.replace("DIR", &folder.path().to_string_lossy())
            );
            let variable = |name: &str| (name == "WORD").then(|| "still".to_owned());
            let properties = Properties::parse(&text).with_providers(variable);
            properties.get("sasl.password").map(|value| value.unwrap().to_owned())
        };
        assert_eq!(password("e", "${e:WORD}${e:WORD}").unwrap(), "<stillstill>");
        assert_eq!(password("", "${no provider}").unwrap(), "<${no provider}>");
        // In Kafka too, the colon of a drive letter ends the path.
        if cfg!(unix) {
            assert_eq!(password("f, d", "${f:DIR/secrets:password}").unwrap(), "<hush>");
            assert_eq!(password("f, d", "${d:DIR:secrets}").unwrap(), "<password=hush\n>");
        }
        for (providers, placeholder) in [
            ("f", "${e:WORD}"),
            ("e", "${e:OTHER}"),
            ("f", "${f:DIR/absent:password}"),
            ("f", "${f:DIR/secrets:user}"),
            ("v", "${v:a:b}"),
            ("e\nconfig.providers.e.param.allowlist.pattern=A.*", "${e:WORD}"),
        ] {
            assert!(password(providers, placeholder).is_err(), "{placeholder}");
        }
    }
}
