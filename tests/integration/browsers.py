"""Debian's Chromium without a window, and `faering dashboard` for it to look at.

The browser is driven by the DevTools protocol over a pair of pipes. That needs no port, so it also works in a test host's network.
"""
import base64
import contextlib
import json
import os
import re
import select
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from hosts import Host

ANSWER_SECONDS = 120
WAIT_SECONDS = 90
DESKTOP, PHONE = (1280, 800), (375, 740)
KEYS = {"Tab": 9, "Enter": 13, "Escape": 27, "ArrowDown": 40, "/": 191}
# Resolves with the expression's value as soon as a change of the page has made it true.
WAIT = """new Promise(resolve => {
  const look = () => { try { const value = (%s); if (value) end(value); } catch {} };
  const observer = new MutationObserver(look), timer = setTimeout(() => end(false), %d);
  const end = value => { observer.disconnect(); clearTimeout(timer); resolve(value); };
  observer.observe(document, {subtree: true, childList: true, attributes: true, characterData: true});
  look();
})"""
# Gives the focus to the link, button or field with this name.
FIND = """(() => {
  const found = [...(document.querySelector('dialog[open]') ?? document).querySelectorAll('a, button:enabled, input')]
    .find(one => (one.getAttribute('aria-label') ?? (one.name || one.textContent)) === %s);
  found.focus();
  return document.activeElement === found && found.tagName;
})()"""
# The texts whose contrast is below WCAG's level AA.
FAINT = """(() => {
  const numbers = colour => colour.match(/[\\d.]+/g).map(Number);
  const linear = value => value / 255 <= 0.04045 ? value / 255 / 12.92 : ((value / 255 + 0.055) / 1.055) ** 2.4;
  const light = ([r, g, b]) => 0.2126 * linear(r) + 0.7152 * linear(g) + 0.0722 * linear(b) + 0.05;
  const ground = one => (own => own[3] === 0 ? ground(one.parentElement) : own)(numbers(getComputedStyle(one).backgroundColor));
  return [...document.querySelectorAll('#page *')].filter(one => [...one.childNodes].some(node => node.nodeValue?.trim())).filter(one => {
    const ratio = light(numbers(getComputedStyle(one).color)) / light(ground(one));
    return Math.max(ratio, 1 / ratio) < 4.5;
  }).map(one => one.textContent);
})()"""
TOO_WIDE = "[...document.querySelectorAll('html, .card, .log, dialog')].filter(one => one.scrollWidth > one.clientWidth).map(one => one.innerText.slice(0, 80))"


class Browser:
    """One tab. `errors` has all that its console has shown, and `requests` each request as the protocol describes it."""

    def __init__(self, enter: tuple[str, ...] = ()):
        """`enter` is a command that runs the browser in another network."""
        self.enter = enter
        self.stack = contextlib.ExitStack()
        self.errors: list[str] = []
        self.requests: list[dict] = []
        self.session, self.number, self.loads, self.rest = "", 0, 0, b""

    def __enter__(self) -> "Browser":
        with self.stack:
            home = self.stack.enter_context(tempfile.TemporaryDirectory(prefix="faering-test-", dir="/dev/shm"))
            command = [shutil.which("chromium") or "chromium", "--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
                       "--disable-background-networking", "--disable-component-update", "--disable-crash-reporter", "--hide-scrollbars",
                       "--no-proxy-server", "--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                       "--remote-debugging-pipe", f"--user-data-dir={home}", *(["--no-sandbox"] if os.geteuid() == 0 else []), "about:blank"]
            self.process = self.stack.enter_context(subprocess.Popen(
                ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >&2', "sh", *self.enter, *command], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                stderr=subprocess.PIPE, start_new_session=True, env={"PATH": os.environ["PATH"], "HOME": home, "TMPDIR": home}))
            self.stack.callback(self.end)
            self.new_tab()
            self.stack = self.stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.stack.close()

    def end(self) -> None:
        """All its processes have the pipe of its errors, so none writes to its folder once that pipe has ended."""
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.stderr.read()

    def receive(self) -> dict:
        said = b""
        while b"\0" not in self.rest:
            ready = select.select([self.process.stderr, self.process.stdout], [], [], ANSWER_SECONDS)[0]
            piece = ready and os.read(ready[0].fileno(), 1 << 20)
            assert piece, f"Chromium does not answer: {said[-2000:]}"
            if ready[0] is self.process.stdout:
                self.rest += piece
            else:
                said += piece
        text, _, self.rest = self.rest.partition(b"\0")
        message = json.loads(text)
        method, details = message.get("method"), message.get("params")
        if method in ("Runtime.exceptionThrown", "Runtime.consoleAPICalled") or (method == "Log.entryAdded" and details["entry"]["level"] != "verbose"):
            self.errors.append(json.dumps(details)[:1000])
        if method == "Network.requestWillBeSent":
            self.requests.append(details["request"])
        self.loads += method == "Page.loadEventFired"
        return message

    def call(self, method: str, **parameters: object) -> dict:
        self.number += 1
        session = {} if method.startswith("Target.") else {"sessionId": self.session}
        self.process.stdin.write(json.dumps({"id": self.number, "method": method, "params": parameters, **session}).encode() + b"\0")
        self.process.stdin.flush()
        while (message := self.receive()).get("id") != self.number:
            pass
        assert "result" in message, (method, message)
        return message["result"]

    def new_tab(self) -> None:
        """It takes the place of the last one."""
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        if self.session:
            self.call("Page.close")
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.call(f"{domain}.enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)
        self.look_like(DESKTOP, "light")

    def look_like(self, size: tuple[int, int], theme: str, scale: float = 1) -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=size[0], height=size[1], deviceScaleFactor=scale, mobile=False)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": theme}])

    def open(self, url: str = "") -> None:
        """Without a URL it loads the page again."""
        before = self.loads
        self.call("Page.navigate", url=url) if url else self.call("Page.reload")
        while self.loads == before:
            self.receive()

    def evaluate(self, expression: str):
        answer = self.call("Runtime.evaluate", expression=expression, awaitPromise=True, returnByValue=True)
        assert "exceptionDetails" not in answer, answer
        return answer["result"].get("value")

    def wait(self, expression: str):
        value = self.evaluate(WAIT % (expression, WAIT_SECONDS * 1000))
        assert value, f"never true: {expression}\n{self.text()}\n{self.errors}"
        return value

    def text(self, selector: str = "body") -> str:
        return self.evaluate(f"document.querySelector({json.dumps(selector)}).innerText")

    def sees(self, pattern: str, selector: str = "body") -> str:
        """Waits until the text of such an element matches, with one blank for each run of white space, and returns that text."""
        return self.wait(f"[...document.querySelectorAll({json.dumps(selector)})].map(one => one.innerText.replace(/\\s+/g, ' '))"
                         f".find(text => new RegExp({json.dumps(pattern)}).test(text))")

    def drawn(self) -> None:
        self.evaluate("new Promise(resolve => requestAnimationFrame(() => requestAnimationFrame(resolve)))")

    def visit(self, route: str) -> None:
        """Returns when the page has loaded all its parts."""
        self.evaluate(f"new Promise(resolve => {{ const wanted = new URL({json.dumps('#/' + route)}, location).href;"
                      "if (wanted === location.href) resolve(); addEventListener('hashchange', () => resolve(), {once: true}); location = wanted; })")
        self.drawn()
        self.wait("!!document.querySelector('h1') && !document.querySelector('.loading')")

    def press(self, key: str) -> None:
        for kind in ("keyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key=key, windowsVirtualKeyCode=KEYS[key], text={"Enter": "\r", "/": "/"}.get(key, ""))
        self.drawn()

    def use(self, name: str, text: str = "") -> None:
        """Uses the link, button or field of this name by the keyboard, as soon as it can be used. A field gets the text."""
        if self.wait(FIND % json.dumps(name)) != "INPUT":
            self.press("Enter")
            return
        self.evaluate("document.activeElement.select()")
        self.call("Input.insertText", text=text)
        self.drawn()

    def screenshot(self, path: Path, whole: bool = True) -> None:
        self.drawn()
        size = self.call("Page.getLayoutMetrics")["cssContentSize"]
        more = {"clip": size | {"scale": 1}, "captureBeyondViewport": True} if whole else {}
        path.write_bytes(base64.b64decode(self.call("Page.captureScreenshot", **more)["data"]))


class Dashboard:
    def __init__(self, process: subprocess.Popen):
        self.process = process
        self.origin = ""

    def link(self) -> str:
        """The next one that it prints."""
        for line in self.process.stdout:
            if found := re.search(r"(http://127\.0\.0\.1:\d+)/#code=\w+", line):
                self.origin = found.group(1)
                return found.group()
        raise AssertionError(f"faering dashboard has ended with exit code {self.process.wait()}")


@contextlib.contextmanager
def dashboard(command: list[str]) -> Iterator[Dashboard]:
    """At the end it gets Ctrl-C."""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, start_new_session=True) as process:
        try:
            yield Dashboard(process)
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGINT)
            try:
                process.communicate(timeout=ANSWER_SECONDS)
            finally:
                process.kill()


def browser_on(host: Host) -> Browser:
    return Browser(("nsenter", "-n", "-t", str(host.leader)))


def check_looks(page: Browser) -> None:
    for size, theme in ((PHONE, "dark"), (DESKTOP, "light")):
        page.look_like(size, theme)
        page.drawn()
        assert (page.evaluate(FAINT), page.evaluate(TOO_WIDE)) == ([], []), (page.text("h1"), theme)
    nodes = page.call("Accessibility.getFullAXTree")["nodes"]
    assert [node for node in nodes if node.get("role", {}).get("value") in ("button", "link", "searchbox", "combobox") and not node["name"]["value"]] == []
