"""Tests the installed plugin by running pytest in child processes. `cargo xtask package --test` runs this file."""

import os
import re
import signal
import socket
import subprocess
import sys
import time
from importlib.metadata import requires

import pytest

HUNDRED = """
import pytest

@pytest.mark.kafka("topic orders replicas=1,2,3\\nproducer p")
@pytest.mark.parametrize("number", range(100))
def test_fresh(kafka, number):
    kafka.command(f"produce p orders value={number}")
    assert [record.value for record in kafka.records("orders")] == [str(number).encode()]
"""


@pytest.fixture
def start(tmp_path):
    """Starts pytest on a test file. Afterwards, checks that its temporary folder is empty."""
    (temporary := tmp_path / "tmp").mkdir()

    def start(source, *options):
        (tmp_path / "test_inner.py").write_text(source)
        environment = {**os.environ, "TMPDIR": str(temporary), "COLUMNS": "200"}
        arguments = [sys.executable, "-m", "pytest", f"--basetemp={tmp_path / 'base'}", *options]
        return subprocess.Popen(arguments, cwd=tmp_path, env=environment, stdout=subprocess.PIPE, text=True)

    yield start
    assert list(temporary.iterdir()) == []


def test_a_hundred_clusters_are_quick(start):
    # Why: people share one container among their tests only because it is slow to start. This time includes the tests and pytest itself.
    said, _ = start(HUNDRED).communicate()
    seconds = float(re.search(r"100 passed in ([\d.]+)s", said)[1])
    print(f"100 tests with a cluster each took {seconds} s")
    assert seconds < float(os.environ.get("MAX_SECONDS", 10))


def test_clusters_run_in_parallel(start):
    # Why: with pytest-xdist, no two clusters may want the same port.
    assert "100 passed" in start(HUNDRED, "-n", "4").communicate()[0]


def test_a_killed_runner_leaves_no_cluster(start):
    # Why: an IDE's stop button and a CI timeout give pytest no chance to clean up.
    runner = start("import time\ndef test_hangs(kafka):\n    print('\\nbrokers', kafka.bootstrap_servers, flush=True)\n    time.sleep(60)", "-s")
    host, port = next(line for line in runner.stdout if line.startswith("brokers")).split()[1].split(",")[0].split(":")
    socket.create_connection((host, port)).close()
    runner.send_signal(signal.SIGKILL)
    runner.communicate()
    with pytest.raises(ConnectionError):
        for _ in range(100):
            socket.create_connection((host, port)).close()
            time.sleep(0.05)


def test_a_run_without_its_cluster_or_its_fault_fails(start):
    # Why: a misspelt fault must not pass, nor a test whose application may have used another cluster.
    source = """
import pytest

def test_unused(kafka): pass

@pytest.mark.kafka("on Produce order kill 1")
def test_misspelt(kafka): pass

@pytest.mark.kafka("topc orders")
def test_invalid(kafka): pass

def test_own_failure(kafka): assert False

@pytest.mark.kafka("promise nothing-lost")
def test_without_fixture(): pass

@pytest.fixture
def app(kafka):
    kafka.command("produce p t")
    yield
    kafka.command("lose-disk 1")

@pytest.mark.kafka("cluster brokers=1\\ntopic t\\nproducer p")
def test_loss_in_teardown(app): pass
"""
    said, _ = start(source).communicate()
    for part in ["4 failed, 1 passed, 2 errors", "No client connected", "1 record lost", "on Produce order kill 1 was never triggered", "scenario:1:", "Captured Kafka report"]:
        assert part in said, said


def test_explore_finds_a_bug(start, monkeypatch):
    # Why: the option must run the test on the explorer's clusters, and leave other tests alone. The output is UTF-8 in every locale.
    for name, value in {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0", "PYTHONIOENCODING": "utf-8"}.items():
        monkeypatch.setenv(name, value)
    source = """
import pytest
from confluent_kafka import Producer

def test_other(): assert False

def test_skipped(kafka): pytest.skip()

@pytest.mark.kafka("topic orders")
def test_orders(kafka):
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "retries": 0, "message.timeout.ms": 3000})
    for number in range(3):
        producer.produce("orders", str(number))
        producer.flush()
    assert len(kafka.records("orders")) == 3, "주문"
"""
    said, _ = start(source, "--kafka-explore", "--kafka-explore-options=--fail-fast --jobs 4").communicate()
    assert "Finding 1" in said and "주문" in said and "1 failed, 1 skipped, 1 deselected" in said, said


def test_the_wheel_declares_the_pytest_that_it_needs():
    # Why: beside pytest 6, installing the wheel broke every run.
    assert sorted(requires("kafka-playground")) == ["pluggy>=1.1", "pytest>=7"]


def test_on_windows_the_launcher_leaves_ctrl_c_to_the_program():
    # Why: there, the launcher waits for the program, and killed it before it had written its report.
    script = "import os, kafka_playground; os.name = 'nt'; kafka_playground.main()"
    arguments = [sys.executable, "-c", script, "serve", "--port", "0", "--page", "0"]
    launcher = subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True)
    launcher.stdout.readline()
    os.killpg(launcher.pid, signal.SIGINT)
    assert "records written" in launcher.stdout.read() and launcher.wait() == 0
