"""Replaces Lua scripts, and their digests, inside compiled programs.

replace_lua.py OLD_HEADER NEW_HEADER PROGRAM...

The headers are two versions of lua_text.hpp. A new script takes the place of the old one, so it loses its comments to
make room.
"""
import hashlib
import re
import sys


def scripts(header):
    with open(header, "rb") as file:
        return dict(re.findall(rb'(\w+) = R"lua\((.*?)\)lua"', file.read(), re.S))


def digest(script):
    return hashlib.sha1(script).hexdigest().encode()


old, new = scripts(sys.argv[1]), scripts(sys.argv[2])
for program in sys.argv[3:]:
    with open(program, "r+b") as file:
        content = file.read()
        for name, before in old.items():
            if new[name] == before:
                continue
            after = re.sub(rb"(?m)^ *--.*$", b"", new[name]).ljust(len(before))  # spaces at the end mean nothing
            if len(after) > len(before):
                sys.exit(f"error: {name.decode()} is longer than before")
            content = content.replace(before, after).replace(digest(before), digest(after))
        file.seek(0)
        file.write(content)
