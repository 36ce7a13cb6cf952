#!/usr/bin/env bash
# schemathesis 4.32.5: a value that a link passes to a JSON path parameter is sent in Python's syntax.
#
# A parameter with `content: application/json` is serialized as JSON when schemathesis generates it. If the value comes
# from a link, the list ["a", 1] is sent as ['a', 1], and the server that refuses it is blamed for refusing valid data.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
venv/bin/pip install --quiet --disable-pip-version-check schemathesis==4.32.5
cat >check.py <<'PYTHON'
import http.server, json, subprocess, threading, urllib.parse

key = {"type": "array", "prefixItems": [{"type": "string"}, {"type": "integer"}], "minItems": 2, "maxItems": 2}
link = {"operationId": "get", "parameters": {"key": "$response.body#/key"}}
parameter = {"name": "key", "in": "path", "required": True, "content": {"application/json": {"schema": key}}}
document = {"openapi": "3.1.0", "info": {"title": "keys", "version": "1"}, "paths": {
    "/keys": {"post": {"operationId": "add", "responses": {"200": {"description": "", "links": {"get": link}}}}},
    "/keys/{key}": {"get": {"operationId": "get", "parameters": [parameter], "responses": {"200": {"description": ""}}}},
}}
seen = set()

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        seen.add(urllib.parse.unquote(self.path))
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(document if self.path == "/openapi.json" else {"key": ["linked", 1]}).encode())
    do_POST = do_GET
    def log_message(self, *_): pass

server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
options = "--phases=stateful --mode=positive --checks=not_a_server_error --seed=1 --max-examples=10".split()
subprocess.run(["venv/bin/schemathesis", "run", f"http://127.0.0.1:{server.server_port}/openapi.json", *options], capture_output=True)
print(*sorted(path for path in seen if "linked" in path), sep="\n")
PYTHON
venv/bin/schemathesis --version
actual=$(python3 check.py)
echo "$actual"
[ "$actual" = "/keys/['linked', 1]" ] || { echo "the behaviour has changed"; exit 1; }
