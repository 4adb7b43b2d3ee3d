"""The pytest plugin: the fixture `kafka`, the marker `kafka`, and `--kafka-explore`."""

import re
import shlex
import subprocess
import sys

import pytest

from . import PROGRAM, KafkaCluster, Report

CLUSTER = pytest.StashKey[KafkaCluster]()
HAS_PASSED = pytest.StashKey[bool]()


def pytest_addoption(parser):
    group = parser.getgroup("kafka-playground")
    group.addoption("--kafka-explore", action="store_true", help="run each test that uses `kafka` again and again with other faults")
    group.addoption("--kafka-explore-options", default="", metavar="TEXT", help="options of `kafka-playground explore`, such as '--client app --jobs 6'")
    group.addoption("--kafka-attach", action="store_true", help="use the cluster of the `kafka-playground serve` that runs pytest")


def pytest_configure(config):
    config.addinivalue_line("markers", "kafka(scenario, options=[]): the scenario and the server's options for the fixture `kafka`")


def _settings(item):
    """The scenario and the options of the closest marker."""

    def arguments(scenario="", options=()):
        return scenario, options

    of_parameter = [marker for marker in getattr(getattr(item, "callspec", None), "marks", ()) if marker.name == "kafka"]
    marker = of_parameter[0] if of_parameter else item.get_closest_marker("kafka")
    return arguments(*marker.args, **marker.kwargs) if marker else arguments()


@pytest.fixture
def kafka(request):
    """A fresh Kafka cluster for this test. The test fails if the run breaks a promise."""
    if request.config.option.kafka_attach:
        yield KafkaCluster.attach()  # The program that owns the cluster checks the promises.
        return
    with KafkaCluster(*_settings(request.node)) as cluster:
        request.node.stash[CLUSTER] = cluster
        yield cluster
        # An application flushes and commits when its fixture closes it.
        if request.node.stash.get(HAS_PASSED, False) and (report := cluster.report()).failed:
            pytest.fail(report.text, pytrace=False)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_call(item):
    # A check only in the fixture's teardown would count as an error beside a test that has passed.
    outcome = yield
    cluster = item.stash.get(CLUSTER, None)
    if not outcome.excinfo and any(marker.name == "kafka" for marker in item.own_markers) and "kafka" not in item.fixturenames and not cluster:
        outcome.force_exception(pytest.fail.Exception("The test has the marker `kafka`, but does not use the fixture.", pytrace=False))
    if not cluster or (outcome.excinfo and issubclass(outcome.excinfo[0], (KeyboardInterrupt, pytest.skip.Exception))):
        return
    try:
        report = cluster.report()
    except OSError as error:
        report = Report(True, f"The promises were not checked, because the cluster has stopped: {error}")
    if outcome.excinfo:
        item.add_report_section("call", "Kafka report", report.text)
    elif report.failed:
        outcome.force_exception(pytest.fail.Exception(report.text, pytrace=False))
    else:
        item.stash[HAS_PASSED] = True


class Exploration(pytest.Item):
    """Stands for a test in `--kafka-explore`. The test itself, with its fixtures, runs in child processes."""

    def __init__(self, *, test, **arguments):
        super().__init__(**arguments)
        self.test = test

    def runtest(self):
        scenario, options = _settings(self.test)
        _, name = self.test.nodeid.split("::", 1)
        findings = "kafka-findings/" + re.sub(r"[^\w.-]+", "-", self.test.nodeid)
        explore = [PROGRAM, "explore", f"--scenario={scenario}", "--out", findings, *options]
        pytest_ = [sys.executable, "-m", "pytest", f"{self.test.path}::{name}", "--kafka-attach", "--runxfail", "--quiet", "--tb=short", "-p", "no:cacheprovider"]
        result = subprocess.run([*explore, *shlex.split(self.config.option.kafka_explore_options), "--", *pytest_], stdout=subprocess.PIPE, encoding="utf-8")
        if result.stdout.startswith("Nothing was tested") and re.search(r"^1 skipped\b", result.stdout, re.MULTILINE):
            pytest.skip("the test skips itself")
        if result.returncode:
            pytest.fail(result.stdout or "The exploration did not start.", pytrace=False)
        self.user_properties.append(("kafka_exploration", result.stdout))

    def reportinfo(self):
        return self.test.reportinfo()


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    if not config.option.kafka_explore or config.option.kafka_attach:
        return
    explored = [item for item in items if "kafka" in getattr(item, "fixturenames", ())]
    config.hook.pytest_deselected(items=[item for item in items if item not in explored])
    items[:] = [Exploration.from_parent(test.parent, name=test.name, test=test) for test in explored]
    for item in items:
        item.own_markers.extend(marker for marker in item.test.own_markers if marker.name in ("skip", "skipif", "xfail"))


def pytest_terminal_summary(terminalreporter):
    """An exploration without a finding says what it tried, and what it did not."""
    for result in terminalreporter.stats.get("passed", []):
        if summary := dict(result.user_properties).get("kafka_exploration"):
            terminalreporter.write_sep("-", result.nodeid)
            terminalreporter.write(summary)
