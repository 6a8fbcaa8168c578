"""Replaces Lua scripts, and their digests, inside compiled programs.

replace_lua.py OLD_FOLDER NEW_FOLDER PROGRAM...

The folders have two versions of the complete scripts, as cmake/embed_lua.cmake writes them. A new script takes the place
of the old one, so it loses its comments to make room.
"""
import hashlib
import re
import sys
from pathlib import Path


def scripts(folder):
    return {file.name: file.read_bytes() for file in Path(folder).iterdir()}


def digest(script):
    return hashlib.sha1(script).hexdigest().encode()


old, new = scripts(sys.argv[1]), scripts(sys.argv[2])
for program in sys.argv[3:]:
    with open(program, "r+b") as file:
        content = file.read()
        for name, before in old.items():
            if new[name] == before:
                continue
            after = re.sub(rb"(?m)^ *--.*$", b"", new[name]).rstrip().ljust(len(before))  # spaces at the end mean nothing
            if len(after) > len(before):
                sys.exit(f"error: {name} is longer than before")
            content = content.replace(before, after).replace(digest(before), digest(after))
        file.seek(0)
        file.write(content)
