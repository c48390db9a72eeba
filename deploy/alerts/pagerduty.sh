#!/bin/sh
# Calls the person on call by PagerDuty, for `alert` in the cluster block of solovip. It needs curl and jq, and a file with the
# integration key of a service of the kind Events API v2:
#
#     alert "/usr/share/solovip/alerts/pagerduty.sh /etc/solovip/pagerduty.key"
#
# Each verdict is one incident there, whichever member tells it. So an outage calls again after a warning was acknowledged. All are
# resolved when all is well again. A second argument is the address of another service that understands the same requests.
# To try it:
#
#     SOLOVIP_TEXT=test SOLOVIP_JSON='{}' /usr/share/solovip/alerts/pagerduty.sh /etc/solovip/pagerduty.key
set -eu

key_file=$1 url=${2:-https://events.pagerduty.com/v2/enqueue}

# send ACTION VERDICT
send() {
    event=$(jq -cn --rawfile key "$key_file" --argjson now "$SOLOVIP_JSON" --arg text "$SOLOVIP_TEXT" --arg action "$1" --arg verdict "$2" '{
        routing_key: ($key | gsub("\\s"; "")),
        event_action: $action,
        dedup_key: ("solovip " + $now.cluster + (if $verdict == "degraded" then "" else " " + $verdict end)),
        payload: {
            summary: ($text | split("\n")[0:2] | join(": ") | .[0:1000]),
            source: ($now.member // "solovip"),
            severity: (if $verdict == "degraded" then "warning" else "critical" end),
            custom_details: {text: $text}
        }
    }')
    status=$(printf %s "$event" | curl --silent --show-error --max-time 20 --output /dev/null --write-out '%{http_code}' \
        --header 'Content-Type: application/json' --data-binary @- "$url")
    # A redirect has delivered nothing.
    case $status in
    2??) ;;
    *) echo "the service answers with status $status" >&2 && exit 1 ;;
    esac
}

verdict=$(printf %s "$SOLOVIP_JSON" | jq -r '.verdict // "down"')
if [ "$verdict" = ok ]; then
    for verdict in 'two holders' down unsafe degraded; do
        send resolve "$verdict"
    done
else
    send trigger "$verdict"
fi
