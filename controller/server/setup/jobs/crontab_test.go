package jobs

import (
	"slices"
	"testing"
	"time"
)

// TestFieldsMeanWhatTheyMeanInCrontab has the values that crontab(5) gives each form of a field.
func TestFieldsMeanWhatTheyMeanInCrontab(t *testing.T) {
	weekday := func(at time.Time) int { return int(at.Weekday()) }
	month := func(at time.Time) int { return int(at.Month()) }
	for _, c := range []struct {
		cron  string
		field func(time.Time) int
		want  []int
	}{
		{"*/25 0 1 1 *", time.Time.Minute, []int{0, 25, 50}},
		{"10-40/15,7 0 1 1 *", time.Time.Minute, []int{7, 10, 25, 40}},
		{"08,09 0 1 1 *", time.Time.Minute, []int{8, 9}},
		{"*/60 0 1 1 *", time.Time.Minute, []int{0}},
		{"*/90 0 1 1 *", time.Time.Minute, []int{0}},
		{"0 */10 1 1 *", time.Time.Hour, []int{0, 10, 20}},
		{"0 */24 1 1 *", time.Time.Hour, []int{0}},
		{"0 1-3/5,9 1 1 *", time.Time.Hour, []int{1, 9}},
		{"0 0 */10 * *", time.Time.Day, []int{1, 11, 21, 31}},
		{"0 0 */31 * *", time.Time.Day, []int{1}},
		{"0 0 1 */5 *", month, []int{1, 6, 11}},
		{"0 0 1 */12 *", month, []int{1}},
		{"0 0 1 Jan,OCT-dec *", month, []int{1, 10, 11, 12}},
		{"0 0 * * 7", weekday, []int{0}},
		{"0 0 * * 6-7", weekday, []int{0, 6}},
		{"0 0 * * 0-7", weekday, []int{0, 1, 2, 3, 4, 5, 6}},
		{"0 0 * * 1-7/2", weekday, []int{0, 1, 3, 5}},
		{"0 0 * * */3", weekday, []int{0, 3, 6}},
		{"0 0 * * */7", weekday, []int{0}},
		{"0 0 * * sat-sun", weekday, []int{0, 6}},
		{"0 0 * * sun-tue", weekday, []int{0, 1, 2}},
		{"0 0 * * MON-fri/2", weekday, []int{1, 3, 5}},
		{"@weekly", weekday, []int{0}},
		{"@midnight", time.Time.Hour, []int{0}},
		{"@annually", time.Time.YearDay, []int{1}},
	} {
		s := &Schedule{Cron: c.cron, Zone: "UTC"}
		var got []int
		for at := s.Next("", time.Date(2026, 12, 31, 23, 59, 0, 0, time.UTC)); at.Year() == 2027; at = s.Next("", at) {
			got = append(got, c.field(at))
		}
		slices.Sort(got)
		if got = slices.Compact(got); !slices.Equal(got, c.want) || s.Mistake() != "" {
			t.Errorf("%q: got %v and the error %q, want %v", c.cron, got, s.Mistake(), c.want)
		}
	}
}
