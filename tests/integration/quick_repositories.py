"""restic repositories that open at once.

`restic init` chooses a key derivation that takes half a second, and an off-site run starts restic a dozen times. These repositories have
the cheapest derivation instead. Their format is that of "Repository Format" in restic's manual.
"""
import base64
import hashlib
import json
import os
import subprocess
from pathlib import Path

SCRYPT = {"N": 2, "r": 1, "p": 1}
POLYNOMIAL = "3da3358b4dc173"  # restic demands an irreducible one


def openssl(words: str, given: bytes) -> bytes:
    return subprocess.run(["openssl", *words.split()], input=given, capture_output=True, check=True).stdout


def seal(keys: bytes, content: object) -> bytes:
    """`keys` has 32 bytes for AES-256, and then k and r of Poly1305-AES."""
    nonce = os.urandom(16)
    text = openssl(f"enc -aes-256-ctr -K {keys[:32].hex()} -iv {nonce.hex()}", json.dumps(content).encode())
    pad = openssl(f"enc -aes-128-ecb -nopad -K {keys[32:48].hex()}", nonce)
    return nonce + text + openssl(f"mac -binary -macopt hexkey:{keys[48:].hex()}{pad.hex()} POLY1305", text)


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


def key_file(master: object, password: str) -> tuple[str, bytes]:
    """Its name and its content."""
    salt = os.urandom(64)
    derived = hashlib.scrypt(password.encode(), salt=salt, n=SCRYPT["N"], r=SCRYPT["r"], p=SCRYPT["p"], dklen=64)
    content = json.dumps({"kdf": "scrypt", **SCRYPT, "salt": encode(salt), "data": encode(seal(derived, master))}).encode()
    return hashlib.sha256(content).hexdigest(), content


def repository_script(folder: str, password: str) -> str:
    """A shell script that makes an empty repository in the folder."""
    master = os.urandom(64)
    name, key = key_file({"encrypt": encode(master[:32]), "mac": {"k": encode(master[32:48]), "r": encode(master[48:])}}, password)
    config = seal(master, {"version": 2, "id": os.urandom(32).hex(), "chunker_polynomial": POLYNOMIAL})
    return f"""(mkdir -p {folder}; cd {folder}; mkdir data index keys locks snapshots
        echo {encode(key)} | base64 -d >keys/{name}
        echo {encode(config)} | base64 -d >config)"""


def replace_key(folder: Path, password: str) -> None:
    """For a repository that restic has made, and that nobody uses now."""
    master = subprocess.check_output(["restic", "--no-cache", "--no-lock", "-q", "-r", folder, "cat", "masterkey"],
                                     env={**os.environ, "RESTIC_PASSWORD": password})
    name, key = key_file(json.loads(master), password)
    (old,) = (folder / "keys").iterdir()
    old.unlink()
    old.with_name(name).write_bytes(key)
