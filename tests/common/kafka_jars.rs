//! Kafka's jars, from Maven.

use std::env;
use std::path::PathBuf;
use std::process::Command;

/// Returns the paths of Kafka's jars in Maven's repository, and downloads them if any is missing.
pub fn jars(names: &[&str], release: &str) -> Vec<PathBuf> {
    let repository = PathBuf::from(env::var_os("HOME").unwrap()).join(".m2/repository/org/apache/kafka");
    let path = |name: &&str| repository.join(name).join(release).join(format!("{name}-{release}.jar"));
    let jars = Vec::from_iter(names.iter().map(path));
    if !jars.iter().all(|jar| jar.is_file()) {
        download(names, release);
    }
    jars
}

/// Maven takes seconds to start, so it gets a project with all the jars.
fn download(names: &[&str], release: &str) {
    let dependencies = String::from_iter(names.iter().map(|name| {
        format!(
            "<dependency>
               <groupId>org.apache.kafka</groupId><artifactId>{name}</artifactId><version>{release}</version>
               <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
             </dependency>"
        )
    }));
    let project = format!(
        "<project>
           <modelVersion>4.0.0</modelVersion>
           <groupId>kdissect</groupId><artifactId>definitions</artifactId><version>1</version>
           <dependencies>{dependencies}</dependencies>
         </project>"
    );
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("pom.xml"), project).unwrap();
    let status = Command::new("mvn").args(["-q", "-B", "dependency:resolve"]).current_dir(&folder).status();
    assert!(status.expect("this test needs Maven").success(), "mvn could not get the jars of {release}");
}
