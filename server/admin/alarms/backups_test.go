package alarms

import (
	"testing"
	"time"

	"port67/server/admin/localstore"
)

func TestBackupAlarm(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	for name, tt := range map[string]struct {
		hoursAgo []float64
		ran      time.Duration
		want     string
	}{
		"a new cluster":               {nil, time.Hour, ""},
		"never":                       {nil, 2 * day, "backup_missing"},
		"one by hand, this week":      {[]float64{100}, 99 * day, ""},
		"one by hand, long ago":       {[]float64{300}, 99 * day, "backup_missing"},
		"daily, and one was missed":   {[]float64{96, 72, 48}, 99 * day, ""},
		"daily, and two were missed":  {[]float64{98, 74, 50}, 99 * day, "backup_overdue"},
		"on weekdays, on a Monday":    {[]float64{239, 167, 143, 119, 95, 71}, 99 * day, ""},
		"weekly":                      {[]float64{500, 332, 164}, 99 * day, ""},
		"hourly, and stopped at noon": {[]float64{6, 5, 4}, 99 * day, "backup_overdue"},
	} {
		var made []*localstore.Note
		for _, h := range tt.hoursAgo {
			made = append(made, BackupNote(now.Add(-time.Duration(h*float64(time.Hour)))))
		}
		if got := backupAlarm(made, tt.ran, now); got.GetKind() != tt.want {
			t.Errorf("%s: got %v, want %q", name, got, tt.want)
		}
	}
}

func TestAddSiteDifferences(t *testing.T) {
	for want, sites := range map[string]map[string]string{
		"": {"n1": "n1.example.org\n01", "n2": "n2.example.org\n02"},
		"it is missing on n2, so browsers accept only n1":            {"n1": "dhcp.example.org\n01", "n2": ""},
		"n1 and n2 have different certificates for dhcp.example.org": {"n1": "dhcp.example.org\n01", "n2": "dhcp.example.org\n02"},
	} {
		alarms := raised{}
		if addSiteDifferences(alarms, sites); alarms["site certificate"].GetText() != want {
			t.Errorf("%q: got %v, want %q", sites, alarms, want)
		}
	}
}
