# Gets packages without installing them on this machine: from conda-forge, or from this machine's package sources, also for
# another suite. Sourced.

caches=${XDG_CACHE_HOME:-$HOME/.cache}/redlease

# Installs packages from conda-forge into a folder, unless an earlier run has done so.
from_conda_forge() { # folder, packages
  if [ -e "$1/complete" ]; then return; fi
  if ! command -v micromamba >/dev/null; then
    echo "$0 needs ${*:2} from conda-forge. Install micromamba." >&2
    exit 1
  fi
  rm -rf "$1"
  micromamba create --yes --prefix "$1" --override-channels --channel conda-forge "${@:2}" >/dev/null
  touch "$1/complete"
}

# Installs the smallest system into a folder. It needs root and debootstrap.
make_bare_system() { # folder, and a suite of Debian unless this machine's release is wanted
  local release mirror components=main
  release=$(. /etc/os-release && echo "$VERSION_CODENAME")
  mirror=$(apt-get indextargets --format '$(REPO_URI)' "Release: $release" "Component: main" "Created-By: Packages" | head -n 1)
  if [ "$(. /etc/os-release && echo "$ID")" = ubuntu ]; then components=main,universe; fi
  # debootstrap may have no script for a newer suite, but its script for sid works for all of them.
  debootstrap --variant=minbase --components="$components" "${2:-$release}" "$1" "$mirror" ${2:+sid} || return
  # The new system uses this machine's mirror. If this machine accepts that mirror's expired lists, the new system must too.
  apt-config dump Acquire::Check-Valid-Until >"$1/etc/apt/apt.conf.d/mirror"
}

# Copies the package sources of this release into a folder, with the other suite instead of this release's.
entries_of() { # suite folder
  local release
  release=$(. /etc/os-release && echo "$VERSION_CODENAME")
  { cat /etc/apt/sources.list /etc/apt/sources.list.d/*.list 2>/dev/null || true; } |
    awk -v from="$release" -v to="$1" '
      $1 == "deb" {
        at = 2
        if ($2 ~ /^\[/) while ($at !~ /\]$/) at++
        if ($2 ~ /^\[/) at++
        if ($(at + 1) == from && / main( |$)/) { $(at + 1) = to; print }
      }' >"$2/$1.list"
  { cat /etc/apt/sources.list.d/*.sources 2>/dev/null || true; } |
    awk -v RS= -v from="$release" -v to="$1" '
      {
        count = split($0, lines, "\n"); text = ""; wanted = 0
        for (i = 1; i <= count; i++) {
          if (lines[i] ~ /^Suites:/) { wanted = (" " lines[i] " ") ~ (" " from " "); lines[i] = "Suites: " to }
          if (lines[i] !~ /^#/) text = text lines[i] "\n"
        }
        if (wanted && text ~ /(^|\n)Components:[^\n]* main/) print text
      }' >"$2/$1.sources"
  find "$2" -type f -empty -delete
}

# Runs apt-get with the package sources in folder/parts, and keeps its state in that folder, so that the machine's own stays as
# it is. apt checks the signatures with the keys that this machine trusts. Set $architecture to get packages for another processor.
private_apt() { # folder, arguments of apt-get
  local architecture=${architecture:-$(dpkg --print-architecture)}
  mkdir -p "$1"/{lists,archives}/partial
  touch "$1/status"
  apt-get -qq -o Dir::Etc::sourcelist=/dev/null -o Dir::Etc::sourceparts="$1/parts" -o Dir::State::lists="$1/lists" \
    -o Dir::State::status="$1/status" -o Dir::Cache::archives="$1/archives" -o Dir::Cache::pkgcache= \
    -o Dir::Cache::srcpkgcache= -o APT::Sandbox::User= -o Acquire::Languages=none -o Debug::NoLocking=1 \
    -o APT::Architecture="$architecture" -o APT::Architectures="$architecture" -o APT::Cmd::Pattern-Only=true "${@:2}"
}

# Unpacks packages of a suite, and all that they need, into a folder. The folder exists only when it is complete.
unpack() ( # folder suite package...
  folder=$1
  suite=$2
  shift 2
  if [ -d "$folder" ]; then exit; fi
  mkdir -p "$(dirname "$folder")"
  work=$(mktemp -d "$folder.XXXXXX") || exit
  trap 'rm -rf "$work"' EXIT
  mkdir "$work"/{parts,root}
  entries_of "$suite" "$work/parts"
  # It has only what is newer than in sid, and needs the rest of that.
  if [ "$suite" = experimental ]; then entries_of sid "$work/parts"; fi
  private_apt "$work" update || exit
  private_apt "$work" install -t "$suite" -y --no-install-recommends --download-only "$@" || exit
  for package in "$work"/archives/*.deb; do dpkg-deb -x "$package" "$work/root" || exit; done
  mv -T "$work/root" "$folder" || [ -d "$folder" ] # another run was faster
)

# Downloads source packages of a suite into a folder, which must be given as an absolute path. The authors' own archive of each
# is then folder/PACKAGE_VERSION.orig.tar.*. The folder exists only when it is complete.
download_sources() ( # folder suite package...
  folder=$1
  suite=$2
  shift 2
  if [ -d "$folder" ]; then exit; fi
  mkdir -p "$(dirname "$folder")"
  work=$(mktemp -d "$folder.XXXXXX") || exit
  trap 'rm -rf "$work"' EXIT
  mkdir "$work"/{parts,sources}
  entries_of "$suite" "$work/parts"
  sed -i 's/^deb /deb-src /; s/^Types:.*/Types: deb-src/' "$work"/parts/* || exit
  private_apt "$work" update || exit
  cd "$work/sources" || exit
  private_apt "$work" source --download-only "$@" >/dev/null || exit
  mv -T "$work/sources" "$folder" || [ -d "$folder" ] # another run was faster
)

# Sets what unpacked programs need to run with the libc of their own suite: $loader and $libraries.
find_libc() { # folder
  local libc
  libc=$(dirname "$(find "$1/" -path "*/$(uname -m)-linux-gnu/libc.so.6")")
  loader=$(find "$libc" -name 'ld-linux*.so.*')
  libraries=$1/usr/lib/${libc##*/}:$1/lib/${libc##*/}
}

# Prints the command that runs an unpacked program.
command_of() { # folder program
  local loader libraries
  find_libc "$1"
  echo "$loader --library-path $libraries $1/usr/bin/$2"
}

# Makes the programs of a folder run with the libc of their own suite, also when they start each other, as compilers do.
start_with_own_libc() { # folder
  local program loader libraries
  if [ -e "$1/starts-with-own-libc" ]; then return; fi
  find_libc "$1"
  find "$1/usr" -type f -perm -u+x -not -name '*.so*' | while read -r program; do
    if patchelf --print-interpreter "$program" >/dev/null 2>&1; then
      patchelf --set-interpreter "$loader" --force-rpath --set-rpath "$libraries" "$program"
    fi
  done
  # These name the folders that they search, and then do not search those of the program.
  find "$1/usr/lib" -type f \( -name 'lib*LLVM*.so*' -o -name 'libclang-cpp.so*' -o -name LLVMgold.so \) \
    -exec patchelf --remove-rpath {} \;
  for program in lib lib64; do [ -e "$1/$program" ] || ln -s "usr/$program" "$1/$program"; done
  touch "$1/starts-with-own-libc"
}
