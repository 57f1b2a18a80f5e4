package importer

import (
	"reflect"
	"strings"
	"testing"

	"github.com/netresearch/go-cron"
)

// TestRulesConvertOrGiveReason: the schedule of a rule, or why there is none.
func TestRulesConvertOrGiveReason(t *testing.T) {
	const start = "DTSTART;TZID=Europe/Berlin:20240115T033000 RRULE:" // a Monday
	for rule, want := range map[string]string{
		"FREQ=DAILY;INTERVAL=1":                                   "30 3 * * *",
		"FREQ=DAILY;INTERVAL=1;BYDAY=MO,TU":                       "30 3 * * mon,tue",
		"FREQ=DAILY;INTERVAL=3":                                   "!interval of 3 days",
		"FREQ=WEEKLY;INTERVAL=1":                                  "30 3 * * mon",
		"FREQ=WEEKLY;INTERVAL=1;BYDAY=SA,SU;WKST=MO":              "30 3 * * sat,sun",
		"FREQ=WEEKLY;INTERVAL=2":                                  "!interval of 2 weeks",
		"FREQ=MONTHLY;INTERVAL=1":                                 "30 3 15 * *",
		"FREQ=MONTHLY;INTERVAL=3;BYMONTHDAY=1":                    "30 3 1 */3 *",
		"FREQ=MONTHLY;INTERVAL=5;BYMONTHDAY=1":                    "!interval of 5 months",
		"FREQ=MONTHLY;INTERVAL=1;BYMONTHDAY=-1":                   "30 3 L * *",
		"FREQ=MONTHLY;INTERVAL=1;BYSETPOS=-1;BYDAY=FR":            "30 3 * * fri#L",
		"FREQ=MONTHLY;INTERVAL=1;BYDAY=2TU":                       "30 3 * * tue#2",
		"FREQ=MONTHLY;INTERVAL=1;BYSETPOS=1;BYDAY=MO,TU,WE,TH,FR": "!BYSETPOS",
		"FREQ=MONTHLY;INTERVAL=1;BYMONTHDAY=13;BYDAY=FR":          "30 3 13 * fri, days: both",
		"FREQ=YEARLY;INTERVAL=1":                                  "30 3 15 1 *",
		"FREQ=YEARLY;INTERVAL=1;BYMONTH=6;BYMONTHDAY=24":          "30 3 24 6 *",
		"FREQ=YEARLY;INTERVAL=1;BYSETPOS=1;BYDAY=SU;BYMONTH=4":    "30 3 * 4 sun#1",
		"FREQ=YEARLY;INTERVAL=1;BYDAY=20MO":                       "!in a year",
		"FREQ=YEARLY;INTERVAL=1;BYWEEKNO=20":                      "!BYWEEKNO",
		"FREQ=HOURLY;INTERVAL=1":                                  "30 * * * *",
		"FREQ=HOURLY;INTERVAL=6":                                  "30 3,9,15,21 * * *",
		"FREQ=HOURLY;INTERVAL=5":                                  "every 5h",
		"FREQ=HOURLY;INTERVAL=5;BYDAY=MO":                         "!does not fit",
		"FREQ=MINUTELY;INTERVAL=15":                               "*/15 * * * *",
		"FREQ=MINUTELY;INTERVAL=25":                               "every 25m",
		"FREQ=MINUTELY;INTERVAL=120":                              "30 1,3,5,7,9,11,13,15,17,19,21,23 * * *",
		"FREQ=DAILY;INTERVAL=1;BYHOUR=6,18;BYMINUTE=0":            "0 6,18 * * *",
		"FREQ=DAILY;INTERVAL=1;COUNT=1":                           "!only once, on 2024-01-15 03:30",
		"FREQ=DAILY;INTERVAL=1;COUNT=9":                           "!ends after 9 runs",
		"FREQ=DAILY;INTERVAL=1;UNTIL=20250101T000000Z":            "!ended on",
		"FREQ=DAILY;INTERVAL=1;UNTIL=20270101T000000Z":            "!ends on 2027-01-01",
		"FREQ=SECONDLY;INTERVAL=1":                                "!secondly",
		"FREQ=DAILY;INTERVAL=0":                                   "!cannot be parsed",
		"FREQ=DAILY;BYHOUR=99":                                    "!cannot be parsed",
		"FREQ=WEEKLY;BYDAY=X":                                     "!cannot be parsed",
		"FREQ=WEEKLY;BYDAY=,":                                     "!cannot be parsed",
		"FREQ":                                                    "!cannot be parsed",
		"FREQ=DAILY EXRULE:FREQ=WEEKLY":                           "!exceptions",
	} {
		list, why := fromRules(start+rule, today)
		if problem, refused := strings.CutPrefix(want, "!"); refused {
			if !strings.Contains(why, problem) {
				t.Errorf("%s: %q, %v; want %q", rule, why, list, problem)
			}
			continue
		}
		if why != "" || len(list) != 1 {
			t.Errorf("%s: %q, %v", rule, why, list)
			continue
		}
		got := list[0].Cron
		if list[0].Days != "" {
			got += ", days: " + string(list[0].Days)
		}
		if list[0].Every != "" {
			got = "every " + list[0].Every
		} else if list[0].Zone != "Europe/Berlin" {
			t.Errorf("%s: zone %q", rule, list[0].Zone)
		}
		if got != want {
			t.Errorf("%s: %q, want %q", rule, got, want)
		}
	}
	for text, want := range map[string]string{
		"": "cannot be parsed", "DTSTART:20240101T000000Z": "cannot be parsed", "RRULE:FREQ=DAILY": "cannot be parsed", "DTSTART;TZID=Mars/Base:20240101T000000 RRULE:FREQ=DAILY": "time zone",
		"DTSTART:20300101T000000Z RRULE:FREQ=DAILY": "does not start until 2030-01-01",
	} {
		if _, why := fromRules(text, today); !strings.Contains(why, want) {
			t.Errorf("%q: %q, want %q", text, why, want)
		}
	}
}

// TestSchedulesKeepTimesOfRules compares the times of schedules with those that the rules mean.
func TestSchedulesKeepTimesOfRules(t *testing.T) {
	parser := cron.MustNewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.DowNth | cron.DowLast | cron.DomL)
	for rule, want := range map[string]string{
		"FREQ=MONTHLY;BYSETPOS=2;BYDAY=TU":  "2026-06-09 03:30, 2026-07-14 03:30, 2026-08-11 03:30",
		"FREQ=MONTHLY;BYSETPOS=-1;BYDAY=FR": "2026-06-26 03:30, 2026-07-31 03:30, 2026-08-28 03:30",
		"FREQ=MONTHLY;BYMONTHDAY=-1":        "2026-06-30 03:30, 2026-07-31 03:30, 2026-08-31 03:30",
		"FREQ=HOURLY;INTERVAL=6":            "2026-06-01 15:30, 2026-06-01 21:30, 2026-06-02 03:30",
	} {
		list, why := fromRules("DTSTART:20240115T033000Z RRULE:"+rule, today)
		if why != "" || len(list) != 1 {
			t.Fatalf("%s: %s, %v", rule, why, list)
		}
		times, err := parser.Parse(list[0].Cron)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for at := today; len(got) < 3; {
			at = times.Next(at)
			got = append(got, at.Format("2006-01-02 15:04"))
		}
		if text := strings.Join(got, ", "); text != want {
			t.Errorf("%s: %s, want %s", rule, text, want)
		}
	}
}

func TestIntervalWithOtherTimesIsNoted(t *testing.T) {
	for rule, noted := range map[string]bool{
		"DTSTART;TZID=Europe/Berlin:20240115T030000 RRULE:FREQ=HOURLY;INTERVAL=48": true,
		"DTSTART:20240115T031000Z RRULE:FREQ=MINUTELY;INTERVAL=90":                 true,
		"DTSTART:20240115T030000Z RRULE:FREQ=MINUTELY;INTERVAL=90":                 false,
	} {
		times, why := fromRules(rule, today)
		j := &job{}
		new(conversion).setSchedule(nil, j, timed{name: "nightly", with: j.clone(), times: times, why: why})
		if len(j.schedules) != 1 || strings.Contains(strings.Join(j.notes, ""), "runs at different times") != noted {
			t.Errorf("%s: got %v with the notes %q; want one schedule, and a note: %t", rule, j.schedules, j.notes, noted)
		}
	}
}

func TestSemaphoreCronKeepsMeaning(t *testing.T) {
	for text, want := range map[string]schedule{
		"30 3 * * *":                   {Cron: "30 3 * * *", Zone: "UTC"},
		"CRON_TZ=Asia/Tokyo 0 6 * * *": {Cron: "0 6 * * *", Zone: "Asia/Tokyo"},
		"0 3 1,15 * 5":                 {Cron: "0 3 1,15 * 5", Days: "any", Zone: "UTC"},
		"0 3 */2 * mon":                {Cron: "0 3 1-31/2 * mon", Days: "any", Zone: "UTC"},
		"0 3 1 * */2":                  {Cron: "0 3 1 * 0-6/2", Days: "any", Zone: "UTC"},
		"0 3 */2 * *":                  {Cron: "0 3 */2 * *", Zone: "UTC"},
		"0 3 1,* * 5":                  {Cron: "0 3 1,* * 5", Days: "both", Zone: "UTC"},
		"0 3 * * 1/2":                  {Cron: "0 3 * * 1-6/2", Zone: "UTC"},
		"@daily":                       {Cron: "@daily", Zone: "UTC"},
		"@every 90m":                   {Every: "90m"},
		"@every 2h":                    {Every: "2h"},
	} {
		if got, why := fromCron(text, "UTC"); !reflect.DeepEqual(got, want) || why != "" {
			t.Errorf("%s: %v, %s", text, got, why)
		}
	}
	for _, text := range []string{"@every 30s", "", " ", "TZ=UTC"} {
		if got, why := fromCron(text, "UTC"); why == "" {
			t.Errorf("expected %q to be left out, got %+v", text, got)
		}
	}
}
