package argument

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// unitOf returns the length of a unit as systemd.time(7) spells it, or 0 for an unknown unit. A number without a unit is in seconds.
func unitOf(name string) time.Duration {
	switch name {
	case "ms", "msec":
		return time.Millisecond
	case "", "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return day
	case "w", "week", "weeks":
		return 7 * day
	case "month", "months":
		return 2629800 * time.Second
	case "y", "year", "years":
		return 31557600 * time.Second
	}
	return 0
}

// Duration reads a length of time as Go or systemd writes it, such as 90s, 1h30m, 30min, "2 days", or 30 for thirty seconds.
func Duration(text string) (time.Duration, error) {
	if length, err := time.ParseDuration(text); err == nil {
		return length, nil
	}
	refusal := fmt.Errorf("%.60q is not a duration: use a number and a unit, such as 30s, 10min, 2h or 1d", text)
	term := regexp.MustCompile(`^(\d+(?:\.\d+)?) *([a-zA-Z]*) *`)
	var total float64
	for rest := strings.TrimSpace(text); ; {
		found := term.FindStringSubmatch(rest)
		if found == nil {
			return 0, refusal
		}
		number, err := strconv.ParseFloat(found[1], 64)
		unit := unitOf(found[2])
		if err != nil || unit == 0 {
			return 0, refusal
		}
		total += number * float64(unit)
		if total >= math.MaxInt64 {
			return 0, fmt.Errorf("%.60q is too long: use a duration of less than 290 years", text)
		}
		rest = rest[len(found[0]):]
		if rest == "" {
			return time.Duration(total), nil
		}
	}
}

// PastTime reads a moment as journalctl's --since does: a date, a time of today, "yesterday", "-1h", "2 days ago" or "@SECONDS".
// A plain duration also counts backwards from now. A time without a zone is in the zone of now.
func PastTime(text string, now time.Time) (time.Time, error) {
	word := strings.TrimSpace(text)
	if at, isAbsolute := absoluteTime(word, now); isAbsolute {
		return at, nil
	}
	word = strings.TrimSuffix(strings.TrimPrefix(word, "-"), " ago")
	ago, err := Duration(word)
	_, notNumber := strconv.ParseFloat(word, 64)
	lacksUnit := notNumber == nil && ago != 0 // 2027 could be a year as well as a number of seconds
	if err != nil || lacksUnit || ago < 0 {
		return time.Time{}, fmt.Errorf(`%.60q is neither a duration nor a time: use for example 90m, 7d, yesterday, 03:00 or "%s"`,
			text, now.Format(time.DateTime))
	}
	return now.Add(-ago), nil
}

func absoluteTime(word string, now time.Time) (at time.Time, ok bool) {
	if inUTC, found := strings.CutSuffix(word, " UTC"); found {
		return absoluteTime(inUTC, now.UTC())
	}
	year, month, today := now.Date()
	switch word {
	case "now":
		return now, true
	case "today":
		return time.Date(year, month, today, 0, 0, 0, 0, now.Location()), true
	case "yesterday":
		return time.Date(year, month, today-1, 0, 0, 0, 0, now.Location()), true
	}
	if digits, found := strings.CutPrefix(word, "@"); found {
		seconds, err := strconv.ParseInt(digits, 10, 64)
		return time.Unix(seconds, 0), err == nil
	}
	layouts := []string{time.RFC3339, time.DateOnly, time.DateTime, "2006-01-02 15:04", "2006-01-02T15:04:05", "2006-01-02T15:04"}
	for _, candidate := range []string{word, now.Format(time.DateOnly) + " " + word} {
		for _, layout := range layouts {
			if parsed, err := time.ParseInLocation(layout, candidate, now.Location()); err == nil {
				return parsed, true
			}
		}
	}
	return time.Time{}, false
}
