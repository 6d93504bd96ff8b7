"""A ZooKeeper server and the brokers that use it, which ../../broker.sh can stop but not start."""

import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

from brokers import WORK, Broker
from environment import Release

PORT = 2181
START_SECONDS = 90


def class_path_file(release: Release) -> Path:
    return WORK / f"kafka-{release}.path"


def install(release: Release) -> None:
    if not class_path_file(release).exists():
        maven = ["mvn", "-q", "-B", "-f", str(Path(__file__).with_name("pom-zookeeper.xml"))]
        settings = [f"-Dkafka.version={release}", f"-Dmdep.outputFile={class_path_file(release)}"]
        subprocess.run([*maven, *settings, "dependency:build-classpath"], check=True)


@dataclass(frozen=True, kw_only=True)
class ZooKeeperModeServer(Broker):
    """Its `properties` are the whole configuration."""

    release: Release
    main_class: str
    # The line in its log after which it serves requests.
    ready: str

    def start(self) -> None:
        if self._pid_file().exists():
            return
        folder = WORK / self.host
        folder.mkdir(exist_ok=True)
        settings = folder / "server.properties"
        settings.write_text("".join(f"{name}={value}\n" for name, value in self.properties.items()))
        java = ["java", "-Xmx256m", "-cp", class_path_file(self.release).read_text(), self.main_class, str(settings)]
        log = folder / "broker.log"
        with log.open("w") as output:
            process = subprocess.Popen([*self._inside(), *java], stdout=output, stderr=output, start_new_session=True)
        self._pid_file().write_text(str(process.pid))
        deadline = time.time() + START_SECONDS
        while self.ready not in log.read_text():
            if process.poll() is not None or time.time() > deadline:
                self.stop()
                raise ChildProcessError(f"the server did not start: see {log}")
            time.sleep(0.2)
