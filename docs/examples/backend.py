"""Opens a room, records it, lets two people in, and keeps the recording when the room is over. With PyJWT and its crypto extra:
    python backend.py https://audio.example.org token.key
"""

import base64, hashlib, json, sys, time, urllib.request, uuid

import jwt
from cryptography.hazmat.primitives.serialization import load_pem_private_key

node, key_file = sys.argv[1:]
with open(key_file, "rb") as f:
    key = load_pem_private_key(f.read(), None)  # made by rotunda keygen
public = json.loads(jwt.algorithms.OKPAlgorithm.to_jwk(key.public_key()))
thumbprint = json.dumps({name: public[name] for name in ("crv", "kty", "x")}, separators=(",", ":"))  # RFC 7638
kid = base64.urlsafe_b64encode(hashlib.sha256(thumbprint.encode()).digest()).rstrip(b"=").decode()


def token(**claims):
    """token says who somebody is, and what they may do."""
    now = int(time.time())
    claims = {"iss": "rotunda", "aud": "rotunda", "iat": now, "exp": now + 4 * 3600, "jti": str(uuid.uuid4()), **claims}
    return jwt.encode(claims, key, algorithm="EdDSA", headers={"kid": kid})


def call(bearer, method, path, body=None):
    headers = {"Authorization": f"Bearer {bearer}"}
    if body is not None:
        headers["Content-Type"] = "application/json"
    return urllib.request.urlopen(urllib.request.Request(node + path, json.dumps(body).encode() if body else None, headers, method=method))


room = json.load(call(token(sub="backend", scope="room:create"), "POST", "/v1/rooms", {"title": "Lesson 42", "externalId": "lesson-42"}))["id"]
manager = token(sub="backend", room=room, scope="room:manage")
call(manager, "POST", f"/v1/rooms/{room}/recording")
# Only speakers who consent are recorded. Grace consented in our app; the page asks anyone else.
call(token(sub="u17", name="Grace", room=room), "PUT", f"/v1/rooms/{room}/recording/agreement")
for sub, name, role in ("u17", "Grace", "speaker"), ("u18", "Alan", "listener"):
    print(f"{name}: {node}/r/{room}#token={token(sub=sub, name=name, room=room, role=role)}", flush=True)

for line in call(manager, "GET", f"/v1/rooms/{room}/events"):
    if line.startswith(b"event: "):
        event = line[len("event: "):].decode().strip()
        print(event, flush=True)
        if event == "ended":
            break

with open("lesson-42.opus", "wb") as f:
    f.write(call(manager, "GET", f"/v1/rooms/{room}/recording.opus").read())
print("lesson-42.opus")
