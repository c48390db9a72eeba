package quote

import (
	"fmt"
	"time"
)

// Duration writes a duration as all screens do: "250 ms", "8.0 s", "44 s", "2 min 10 s", "3 h 5 min" or "2 d 4 h".
func Duration(d time.Duration) string { return Milliseconds(d.Milliseconds()) }

// Milliseconds is Duration for a number of milliseconds.
func Milliseconds(ms int64) string {
	const minute, hour, day = 60, 60 * 60, 24 * 60 * 60
	s := ms / 1000
	switch {
	case s < 1:
		return fmt.Sprintf("%d ms", ms)
	case s < 10:
		return fmt.Sprintf("%.1f s", float64(ms)/1000)
	case s < 2*minute:
		return fmt.Sprintf("%d s", s)
	case s < 2*hour:
		return inTwoUnits(s/minute, "min", s%minute, "s")
	case s < 2*day:
		return inTwoUnits(s/hour, "h", s%hour/minute, "min")
	}
	return inTwoUnits(s/day, "d", s%day/hour, "h")
}

func inTwoUnits(large int64, largeUnit string, small int64, smallUnit string) string {
	if small == 0 {
		return fmt.Sprintf("%d %s", large, largeUnit)
	}
	return fmt.Sprintf("%d %s %d %s", large, largeUnit, small, smallUnit)
}
