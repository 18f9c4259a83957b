package admintest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
)

// AlarmRows returns the result of ListAlarms with one line per alarm.
func AlarmRows(t *testing.T, opt admin.Options) (lines []string, alarms []*adminv1.Alarm) {
	t.Helper()
	client := adminv1.NewAlarmServiceClient(ConnectWith(t, opt))
	resp, err := client.ListAlarms(Deadline(t), &adminv1.ListAlarmsRequest{})
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range resp.GetAlarms() {
		line := strings.TrimPrefix(a.GetSeverity().String(), "ALARM_SEVERITY_") + " " + a.GetTitle()
		if a.DeviceCount != nil {
			line += fmt.Sprintf(" (%d)", a.GetDeviceCount())
		}
		if lines = append(lines, line); a.GetRemedy() == "" || a.GetStartTime() == nil || a.GetKind() == "" {
			t.Errorf("%v lacks a remedy, a start or a kind", a)
		}
	}
	return lines, resp.GetAlarms()
}

// DeviceRows returns all pages of a list, with one line for each device.
func DeviceRows(t *testing.T, api adminv1.DeviceServiceClient, request string) (rows []string) {
	t.Helper()
	req := &adminv1.ListDevicesRequest{}
	if err := prototext.Unmarshal([]byte("page_size: 2 "+request), req); err != nil {
		t.Fatal(err)
	}
	for range 20 {
		resp, err := api.ListDevices(Deadline(t), req)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range resp.GetDevices() {
			rows = append(rows, strings.Join(strings.Fields(fmt.Sprint(d.GetName(), " ", d.GetAddresses(), " ",
				strings.TrimPrefix(d.GetState().String(), "DEVICE_STATE_"), " ",
				d.GetReason(), " ", d.GetManufacturer())), " "))
		}
		if req.PageToken = resp.GetNextPageToken(); req.GetPageToken() == "" {
			break
		}
	}
	return rows
}

// FindingWith returns the finding that contains text, or nil.
func FindingWith(resp *adminv1.ListFindingsResponse, text string) *adminv1.Finding {
	i := slices.IndexFunc(resp.GetFindings(), func(f *adminv1.Finding) bool {
		return strings.Contains(f.GetText(), text)
	})
	if i < 0 {
		return nil
	}
	return resp.GetFindings()[i]
}
