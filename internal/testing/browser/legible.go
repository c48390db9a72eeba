package browser

import "fmt"

// Overflow makes the screen so many pixels wide and returns what does not fit, as HTML. What scrolls by itself fits: a
// pre, and whatever is in an element of the class wide.
func (b *Browser) Overflow(width int) []string {
	b.tb.Helper()
	b.Size(width, 2*width)
	var wide []string
	b.Eval(&wide, `
		const wide = [...document.querySelectorAll("body *")]
			.filter(e => !e.closest(".wide, pre, svg, .ticks") && e.getBoundingClientRect().right > innerWidth + 1).map(e => e.outerHTML.slice(0, 80));
		const page = document.documentElement.scrollWidth;
		return page > arguments[0] ? ["the page: " + page, ...wide] : wide`, width)
	return wide
}

// Pale returns the texts that are hard to read in light or dark mode, because their contrast is below 4.5 to 1 (WCAG 2.2,
// 1.4.3). A page that looks the same in both modes is one of them.
func (b *Browser) Pale() []string {
	b.tb.Helper()
	var all []string
	backs := map[string]bool{}
	for _, light := range []bool{true, false} {
		b.Scheme(light)
		var got struct {
			Back string
			Low  []string
		}
		b.Eval(&got, contrast)
		backs[got.Back] = true
		for _, low := range got.Low {
			all = append(all, fmt.Sprintf("light %v: %s", light, low))
		}
	}
	if len(backs) != 2 {
		all = append(all, fmt.Sprintf("one background for both: %v", backs))
	}
	return all
}

const contrast = `
	const rgb = c => (c.match(/[\d.]+/g) || []).map(Number);
	const light = ([r, g, b]) => [r, g, b].map(v => v / 255).map(v => v <= .04045 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4)
		.reduce((sum, v, i) => sum + v * [.2126, .7152, .0722][i], 0);
	const back = e => { for (; e; e = e.parentElement) { const c = rgb(getComputedStyle(e).backgroundColor); if (c.length === 3 || c[3] > 0) return c; } };
	const low = [];
	for (const e of document.querySelectorAll("body *")) {
		if (e.closest("svg, script, [hidden]") || ![...e.childNodes].some(n => n.nodeType === 3 && n.textContent.trim())) continue;
		const [a, b] = [light(rgb(getComputedStyle(e).color)), light(back(e))].sort((x, y) => y - x);
		if ((a + .05) / (b + .05) < 4.5) low.push(((a + .05) / (b + .05)).toFixed(2) + ": " + e.outerHTML.slice(0, 80));
	}
	return {back: getComputedStyle(document.body).backgroundColor, low}`
