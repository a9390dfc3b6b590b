#!/usr/bin/env bash
# oldest-python.sh: prints the path of the oldest Python that the package supports. Debian lacks
# it, so it is OLDEST_PYTHON, on the PATH, or one of pyenv's, which installs it if necessary.
set -euo pipefail
version=$(sed -n 's/^Requires-Python: >=//p' "$(dirname "$0")/python/backend.py")

search() {
	local python
	for python in ${OLDEST_PYTHON:-python$version "${PYENV_ROOT:-$HOME/.pyenv}/versions/$version".*/bin/python}; do
		[[ $("$python" -V 2>&1) != "Python $version."* ]] || { command -v "$python" && return; }
	done
	return 1
}

search || { [ -z "${OLDEST_PYTHON:-}" ] && command -v pyenv >/dev/null && pyenv install "$version" >&2 && search; } || {
	echo "the tests need Python $version: install pyenv, or set OLDEST_PYTHON to its path" >&2
	exit 1
}
