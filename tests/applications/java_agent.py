"""Builds the Java agent that adds switch points."""

from pathlib import Path

import install


def agent_option():
    project = Path(__file__).resolve().parents[2] / "tools" / "bindings" / "agent"
    files = {path.name: path.read_text() for path in [project / "pom.xml", *sorted(project.glob("src/**/*.java"))]}
    commands = [["sh", "-c", "mkdir -p src/main/java && mv *.java src/main/java"], ["mvn", "-B", "-q", "package"]]
    return f"-javaagent:{install.cached(['squall-agent'], commands, files)}/target/squall-agent.jar"
