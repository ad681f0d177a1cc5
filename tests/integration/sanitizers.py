"""On a build with sanitizers, what they find fails the test, also in a daemon whose end no test looks at."""
import json
import re

from stores import BUILD

OPTIONS = BUILD / "meson-info/intro-buildoptions.json"
SANITIZED = OPTIONS.exists() and any(one["name"] == "b_sanitize" and "address" in one["value"] for one in json.loads(OPTIONS.read_text()))
FINDING = re.compile(r"ERROR: \w+Sanitizer|: runtime error: ")
# In hosts the reports go to the journal. The leak check needs ptrace(), which the daemons' units forbid.
IN_HOSTS = ["ASAN_OPTIONS=detect_leaks=0:abort_on_error=1", "UBSAN_OPTIONS=print_stacktrace=1"] if SANITIZED else []


def environment(prefix: str) -> dict[str, str]:
    """Reports go to files whose names begin with `prefix`.

    If ASan follows __tls_get_addr(), it guesses the bounds of a loaded library's thread-local data. A wrong guess crashes the leak check."""
    return {"ASAN_OPTIONS": f"log_path={prefix}:abort_on_error=1:intercept_tls_get_addr=0", "UBSAN_OPTIONS": f"log_path={prefix}:print_stacktrace=1"}


def findings(text: str) -> str:
    """The first report in a log; empty if there is none."""
    found = FINDING.search(text)
    return text[text.rfind("\n", 0, found.start()) + 1:][:6000] if found else ""
