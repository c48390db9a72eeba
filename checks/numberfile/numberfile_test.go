package numberfile

import (
	"math"
	"testing"
)

func TestNumber(t *testing.T) {
	for text, want := range map[string]int{
		"5": 5, "-7\n": -7, " \n 12 \nand more": 12, "+3": 3, "5x": 5, "1.5": 1, "1 2": 1, "-0x10": -16, "0X1fg": 31, "010": 8, "09": 0, "0": 0,
		"-2147483648": math.MinInt32, "2147483647": math.MaxInt32,
		"0x": 0,
	} {
		if got, err := number(text); got != want || err != nil {
			t.Errorf("%q is %d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"2147483648", "-2147483649", "99999999999999999999", "", "\n", "up", "- 5", "--5", "0xg"} {
		if got, err := number(text); err == nil {
			t.Errorf("%q is %d", text, got)
		}
	}
}

func FuzzNumber(f *testing.F) {
	f.Add(" -0x10 and more")
	f.Fuzz(func(t *testing.T, text string) {
		if n, err := number(text); n < math.MinInt32 || n > math.MaxInt32 || err != nil && n != 0 {
			t.Errorf("%q is %d, %v", text, n, err)
		}
	})
}
