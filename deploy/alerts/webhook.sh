#!/bin/sh
# Tells a chat or paging service about an incident, for `alert` in the cluster block of solovip. It needs curl and jq:
#
#     alert "/usr/share/solovip/alerts/webhook.sh https://chat.example.com/hooks/4711"
#
# solovip runs it once when an incident begins, when it gets worse, and when it is over, and again if it fails. It sets
# SOLOVIP_VERDICT (degraded, unsafe, down, two holders; ok: it is over), SOLOVIP_TEXT (for people) and SOLOVIP_JSON.
#
# Mattermost, Slack, Google Chat and Rocket.Chat accept {"text": "..."}. For a service that wants something else, send
# "$SOLOVIP_JSON", or write another line here. With a second argument, a file with a secret, the request is signed:
# X-Solovip-Signature is the HMAC-SHA256 of the body in hexadecimal digits.
set -eu

body=$(jq -cn --arg text "$SOLOVIP_TEXT" '{text: $text}')
if [ $# -gt 1 ]; then
    signature=$(printf %s "$body" | openssl dgst -sha256 -hmac "$(cat "$2")" -r | cut -d ' ' -f 1)
fi
status=$(curl --silent --show-error --max-time 20 --output /dev/null --write-out '%{http_code}' \
    --header 'Content-Type: application/json' --header "X-Solovip-Signature: ${signature:-none}" --data-binary "$body" "$1")
# A redirect has delivered nothing.
case $status in
2??) ;;
*) echo "the service answers with status $status" >&2 && exit 1 ;;
esac
