package plan

import (
	"fmt"
	"strings"

	"volant/controller/report/record"
	"volant/internal/hostrange"
)

// Wave is a stage of a rollout: a wave with its hosts, or an approval.
type Wave struct {
	Name    string   `json:"name"`
	Hosts   []string `json:"hosts,omitempty"`
	Team    string   `json:"team,omitempty"` // that approves
	Message string   `json:"message,omitempty"`
}

// waveLines returns a printable line for each wave and each remark.
func (r *Report) waveLines() (lines []string) {
	for i, w := range r.Waves {
		line := fmt.Sprintf("%d. %s", i+1, w.Name)
		if len(w.Hosts) > 0 {
			line += ": " + hostrange.Join(w.Hosts)
		}
		lines = append(lines, record.Cell(line))
		if w.Message != "" {
			lines = append(lines, "   "+record.Cell(w.Message))
		}
	}
	if r.WavesError != "" {
		lines = append(lines, record.Cell(r.WavesError))
	}
	return lines
}

// wavesText returns the section of Text about the waves, or "".
func (r *Report) wavesText() string {
	lines := r.waveLines()
	if lines == nil {
		return ""
	}
	return "Waves:\n  " + strings.Join(lines, "\n  ") + "\n\n"
}

// wavesMarkdown returns the section of Markdown about the waves, or "".
func (r *Report) wavesMarkdown() string {
	lines := r.waveLines()
	if lines == nil {
		return ""
	}
	return "#### Waves\n\n```\n" + fenced(strings.ReplaceAll(strings.Join(lines, "\n"), "`", "'")) + "```\n\n"
}
