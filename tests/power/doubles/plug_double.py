#!/usr/bin/env python3
"""A double of a smart plug with a password: a login by digest (RFC 7616, SHA-256), and few nonces."""
import hashlib
import secrets
import urllib.request

import double

REALM = "socket-7"


def sha256(*parts):
    return hashlib.sha256(":".join(parts).encode()).hexdigest()


class Plug(double.Handler):
    uses = {}  # of each nonce

    def do_GET(self):
        options = self.server.options
        header = self.headers.get("Authorization", "").removeprefix("Digest ")
        said = urllib.request.parse_keqv_list(urllib.request.parse_http_list(header))
        if self.uses.get(said.get("nonce"), options.nonce_uses) < options.nonce_uses:
            if said["response"] == sha256(sha256(options.user, REALM, options.password), said["nonce"], said["nc"],
                                          said["cnonce"], "auth", sha256("GET", said["uri"])):
                self.uses[said["nonce"]] += 1
                return self.answer(200, "application/json", b'{"watts": 83.5}')
            self.server.note(event="wrong password")
        if len(self.uses) >= options.nonces:
            return self.answer(429, "text/plain", b"")
        nonce = secrets.token_hex(6)
        self.uses[nonce] = 0
        self.server.note(event="nonce")
        challenge = f'Digest realm="{REALM}", qop="auth", algorithm=SHA-256, nonce="{nonce}"'
        return self.answer(401, "text/plain", b"", headers=[("WWW-Authenticate", challenge)])


def main():
    parser = double.arguments(__doc__)
    parser.add_argument("--nonces", type=int, default=50, help="after so many, the plug answers 429")
    parser.add_argument("--nonce-uses", type=int, default=10**9, help="readings until the plug forgets a nonce")
    double.Server(Plug, parser.parse_args()).serve_until_input_ends()


if __name__ == "__main__":
    main()
