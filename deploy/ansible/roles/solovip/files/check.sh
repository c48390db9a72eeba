# Checks the solovip.conf on standard input. The draft lies beside the real file, because includes and scripts may have relative names.
set -e
draft=$(mktemp /etc/solovip/.draft.XXXXXX)
trap 'rm -f "$draft"' EXIT
cat >"$draft"
solovip config check "$draft"
