package hostenv

import (
	"testing"
	"time"
)

// TestZoneMatchesPython: the values are those of Python's time module on the same day.
func TestZoneMatchesPython(t *testing.T) {
	day := time.Date(2024, 12, 24, 10, 0, 0, 0, time.UTC) // in the past: tzdata revises future rules
	for _, c := range []struct{ tz, standard, summer, now string }{
		{"Europe/Dublin", "GMT", "IST", "GMT +0000"},
		{"Australia/Sydney", "AEST", "AEDT", "AEDT +1100"},
		{"America/New_York", "EST", "EDT", "EST -0500"},
		{"Africa/Casablanca", "+01", "+01", "+01 +0100"},
		{"Asia/Kolkata", "IST", "IST", "IST +0530"},
		{"Antarctica/Troll", "+00", "+02", "+00 +0000"},
		{"CET-1CEST,M3.5.0,M10.5.0/3", "CET", "CEST", "CET +0100"},
		{"<+03>-3", "+03", "+03", "+03 +0300"},
		{"XXX-2", "XXX", "XXX", "XXX +0200"},
		{":Europe/Berlin", "CET", "CEST", "CET +0100"},
		{"/usr/share/zoneinfo/Asia/Tokyo", "JST", "JST", "JST +0900"},
		{"", "UTC", "UTC", "UTC +0000"},
		{"Foo", "Foo", "Foo", "Foo +0000"},
		{"Nowhere/City", "Nowhere", "Nowhere", "Nowhere +0000"},
	} {
		at := day.In(Zone(c.tz, true))
		standard, summer := ZoneNames(at)
		if now := at.Format("MST -0700"); now != c.now || standard != c.standard || summer != c.summer {
			t.Errorf("TZ=%q: %s, %s and %s; want %s, %s and %s", c.tz, now, standard, summer, c.now, c.standard, c.summer)
		}
	}
}

func BenchmarkZone(b *testing.B) {
	for b.Loop() {
		Zone("", false)
	}
}
