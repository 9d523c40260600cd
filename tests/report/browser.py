"""Chromium without a screen, driven over W3C WebDriver: Debian's chromedriver and the standard
library, nothing else. Its traffic stays on loopback, its profile in a folder of its own."""

import base64
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import urllib.request

FLAGS = ['--headless', '--no-sandbox', '--disable-gpu', '--disable-quic', '--no-first-run',
         '--disable-background-networking', '--disable-component-update', '--disable-sync',
         '--hide-scrollbars', '--window-size=1120,900']

AXE = pathlib.Path(__file__).resolve().parents[2] / 'build/npm/node_modules/axe-core/axe.min.js'
DESKTOP, PHONE = (1440, 900), (375, 667)
TAB, ENTER, LEFT, HOME = '\ue004', '\ue007', '\ue012', '\ue011'

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def available():
    return shutil.which('chromium') and shutil.which('chromedriver')


class Browser:
    width = 1120

    def __init__(self):
        self.profile = tempfile.mkdtemp(prefix='nemuri-report-')
        self.driver = subprocess.Popen(['chromedriver', '--port=0'], stdout=subprocess.PIPE,
                                       stderr=subprocess.DEVNULL, text=True,
                                       start_new_session=True)
        try:
            self.base = f'http://127.0.0.1:{self._port()}/session'
            options = {'binary': shutil.which('chromium'),
                       'args': FLAGS + [f'--user-data-dir={self.profile}']}
            answer = self._call('POST', '', {'capabilities': {'alwaysMatch': {
                'goog:chromeOptions': options, 'goog:loggingPrefs': {'browser': 'ALL'}}}})
            self.base += '/' + answer['sessionId']
        except Exception:
            self.close()
            raise

    def _port(self):
        for line in self.driver.stdout:
            if 'successfully on port' in line:
                return int(line.rsplit('port', 1)[1].strip(' .\n'))
        raise RuntimeError('chromedriver ended before it listened')

    def _call(self, method, path, body=None):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.base + path, data, method=method)
        with DIRECT.open(request, timeout=60) as answer:
            return json.load(answer)['value']

    def open(self, address):
        self._call('POST', '/url', {'url': address})

    def run(self, script, *arguments):
        return self._call('POST', '/execute/sync', {'script': script, 'args': list(arguments)})

    def text(self, selector='body'):
        """What a person can read there, with plain spaces. Empty: there is no such element."""
        text = self.run('return document.querySelector(arguments[0])?.innerText ?? ""', selector)
        return ' '.join(text.split())

    def texts(self, selector):
        found = self.run('return [...document.querySelectorAll(arguments[0])].map(one => one.innerText)', selector)
        return [' '.join(text.split()) for text in found]

    def devtools(self, command, **parameters):
        return self._call('POST', '/goog/cdp/execute', {'cmd': command, 'params': parameters})

    def device(self, size=DESKTOP, scheme='light'):
        self.width = size[0]
        self.devtools('Emulation.setDeviceMetricsOverride', width=size[0], height=size[1], deviceScaleFactor=1,
                      mobile=size == PHONE)
        self.devtools('Emulation.setTouchEmulationEnabled', enabled=size == PHONE)
        self.devtools('Emulation.setEmulatedMedia', features=[{'name': 'prefers-color-scheme', 'value': scheme}])

    def new_tab(self):
        self._call('POST', '/window', {'handle': self._call('POST', '/window/new', {'type': 'tab'})['handle']})

    def keys(self, keys):
        actions = [{'type': kind, 'value': key} for key in keys for kind in ('keyDown', 'keyUp')]
        self._call('POST', '/actions', {'actions': [{'type': 'key', 'id': 'keys', 'actions': actions}]})

    def tap(self, selector):
        x, y = self.run("""const found = document.querySelector(arguments[0]);
            found.scrollIntoView({block: 'center'});
            const box = found.getBoundingClientRect();
            return [box.left + box.width / 2, box.top + box.height / 2]""", selector)
        self.devtools('Input.dispatchTouchEvent', type='touchStart', touchPoints=[{'x': x, 'y': y}])
        self.devtools('Input.dispatchTouchEvent', type='touchEnd', touchPoints=[])

    def barriers(self):
        """What axe-core calls serious or critical, and a page that is wider than its window."""
        self.devtools('Runtime.evaluate', expression=AXE.read_text(encoding='utf-8'))
        found = self.run("""return axe.run({rules: {'target-size': {enabled: true}}}).then(result => result.violations
            .filter(one => ['serious', 'critical'].includes(one.impact))
            .map(one => `${one.id}: ${one.nodes[0].html}: ${one.nodes[0].failureSummary}`))""")
        width = self.run('return document.documentElement.scrollWidth - arguments[0]', self.width)
        return found + ([f'the page is {width} px too wide'] if width > 0 else [])

    def picture(self, path, height=None):
        """Of the window, or of so many pixels from the top of the page."""
        clip = {'x': 0, 'y': 0, 'width': self.run('return innerWidth'), 'height': height, 'scale': 1}
        options = {'clip': clip, 'captureBeyondViewport': True} if height else {}
        pathlib.Path(path).write_bytes(base64.b64decode(self.devtools('Page.captureScreenshot', **options)['data']))

    def print(self, path):
        """As a browser does by default: without backgrounds."""
        pdf = self.devtools('Page.printToPDF', preferCSSPageSize=True)['data']
        pathlib.Path(path).write_bytes(base64.b64decode(pdf))

    def console(self):
        """What the page has said since the last time. Without a network, Chromium's own start page complains, too."""
        said = [entry['message'] for entry in self._call('POST', '/se/log', {'type': 'browser'})]
        return [text for text in said if not text.startswith('chrome://')]

    def mouse(self, *steps):
        """Each step: (x, y) in the window to move there, 'down', or 'up'."""
        kinds = {'down': {'type': 'pointerDown', 'button': 0},
                 'up': {'type': 'pointerUp', 'button': 0}}
        actions = [kinds[step] if isinstance(step, str) else
                   {'type': 'pointerMove', 'x': int(step[0]), 'y': int(step[1]), 'duration': 20}
                   for step in steps]
        self._call('POST', '/actions', {'actions': [
            {'type': 'pointer', 'id': 'mouse', 'actions': actions}]})

    def close(self):
        try:
            if '/session/' in getattr(self, 'base', ''):
                self._call('DELETE', '')
        finally:
            os.killpg(self.driver.pid, signal.SIGTERM)
            self.driver.wait()
            self.driver.stdout.close()
            shutil.rmtree(self.profile, ignore_errors=True)
