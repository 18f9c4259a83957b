//go:build lab

package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// siteAlarm is an alarm as dhcpctl prints it.
type siteAlarm struct {
	Kind, Outcome, Severity, Subject, Subnet, Details string

	Devices int `json:"device_count"`
	Mute    *struct{}
}

func (a siteAlarm) String() string {
	severity := strings.TrimPrefix(a.Severity, "ALARM_SEVERITY_")
	return fmt.Sprintf("%s %s/%s (%s, %d devices): %s", severity, a.Kind, a.Outcome, a.Subject, a.Devices, a.Details)
}

func (a siteAlarm) critical() bool { return a.Severity == "ALARM_SEVERITY_CRITICAL" && a.Mute == nil }

func (a siteAlarm) concerns(v *vlan) bool {
	if a.Kind == "service_address_taken" {
		return a.names(v.causes)
	}
	return a.Subnet == v.prefix() || strings.Contains(a.Subject, v.network)
}

// names reports whether the alarm is one of the causes, which are written as in situation.causes.
func (a siteAlarm) names(causes string) bool {
	list := strings.Fields(causes)
	return slices.Contains(list, a.Kind) || slices.Contains(list, a.Kind+"/"+a.Outcome)
}

// siteView has the answers of one node to status, device list and check cluster.
type siteView struct {
	Problems struct{ Alarms []siteAlarm }
	Devices  struct{ Waiting int }

	waiting []string // the hardware addresses of the devices without an address
	paged   string   // the output of check cluster, if it is critical
}

// critical returns the VLAN's critical alarm with one of the causes.
func (view *siteView) critical(v *vlan, causes string) (siteAlarm, error) {
	var others []siteAlarm
	for _, a := range view.Problems.Alarms {
		if !a.concerns(v) {
			continue
		}
		if a.critical() && a.names(causes) && view.paged != "" {
			return a, nil
		}
		others = append(others, a)
	}
	return siteAlarm{}, fmt.Errorf("want a critical check and %s, got %v", causes, others)
}

func (view *siteView) calm() error {
	if view.paged != "" {
		return errors.New(view.paged)
	}
	return nil
}

// lists checks how many of the devices are listed as without an address.
func (view *siteView) lists(devices []*scripted, want int) error {
	got := 0
	for _, d := range devices {
		if slices.Contains(view.waiting, d.hardware().String()) {
			got++
		}
	}
	if got != want {
		return fmt.Errorf("%d of its devices are listed as without an address, want %d", got, want)
	}
	return nil
}

// await waits for a view that passes a check. All situations share the views, because each costs three processes.
func (v *vlan) await(what string, within time.Duration, check func(*siteView) error) error {
	return Poll(v.site.ctx, what, within, func(context.Context) error { return check(v.site.view.Load()) })
}

func (s *untidySite) decode(node int, into any, command string) error {
	out, err := s.Ctl(s.ctx, node, strings.Fields(command+" -o json")...)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(out), into)
}

func (s *untidySite) viewFrom(node int) (*siteView, error) {
	var view siteView
	if err := s.decode(node, &view, "status"); err != nil {
		return nil, err
	}
	var list struct {
		Devices []struct {
			Hardware string `json:"hardware_address"`
		}
	}
	if err := s.decode(node, &list, "device list --state without-address"); err != nil {
		return nil, err
	}
	for _, d := range list.Devices {
		view.waiting = append(view.waiting, d.Hardware)
	}
	out, err := s.Ctl(s.ctx, node, "check", "cluster")
	if exit := (*CtlError)(nil); errors.As(err, &exit) && exit.Code <= 2 {
		if exit.Code == 2 {
			view.paged = out
		}
		return &view, nil
	}
	return &view, err
}

// siteWatch checks what must hold during the whole test.
type siteWatch struct {
	*untidySite
	said      map[string]bool
	miscounts int // the number of consecutive views whose count differs from their list
}

// watch asks the nodes in turn, until the test ends.
func (s *untidySite) watch() {
	w := siteWatch{untidySite: s, said: map[string]bool{}}
	for i := 0; ; i++ {
		select {
		case <-s.ctx.Done():
			return
		case <-time.After(2 * time.Second):
			w.look(i%3 + 1)
		}
	}
}

// once passes a finding to report, unless an earlier finding had the same key.
func (w *siteWatch) once(report func(...any), key string, finding any) {
	if !w.said[key] && w.ctx.Err() == nil {
		w.said[key] = true
		report(fmt.Sprintf("%s %s: %v", w.clock(), key, finding))
	}
}

func (w *siteWatch) look(node int) {
	w.looking.Lock()
	defer w.looking.Unlock()
	for _, n := range w.Nodes() {
		if n.Index == int(w.restarting.Load()) {
			continue
		}
		if text, err := n.get(w.ctx, n.MetricsURL()+"/readyz"); err != nil {
			w.once(w.t.Error, n.Name+" is not ready: "+strings.TrimSpace(text), err)
		}
	}
	if node == int(w.restarting.Load()) {
		node = node%3 + 1
	}
	view, err := w.viewFrom(node)
	if err != nil {
		w.once(w.t.Error, w.Node(node).Name+" does not answer", err)
		return
	}
	w.compareCount(view)
	if !w.excused.Load() {
		w.judgeAlarms(view)
	}
	w.view.Store(view)
}

// compareCount tolerates a difference in a few views, because devices come and go between two commands.
func (w *siteWatch) compareCount(view *siteView) {
	w.miscounts++
	if view.Devices.Waiting == len(view.waiting) {
		w.miscounts = 0
	}
	if w.miscounts == 5 {
		w.once(w.t.Error, "devices without an address",
			fmt.Sprintf("the status counts %d, and the list has %d", view.Devices.Waiting, len(view.waiting)))
	}
}

// judgeAlarms fails for each critical alarm without an outage, and logs each warning.
func (w *siteWatch) judgeAlarms(view *siteView) {
	for _, a := range view.Problems.Alarms {
		place := a.Subject
		if i := slices.IndexFunc(w.vlans, a.concerns); i >= 0 {
			if w.vlans[i].excused.Load() {
				continue
			}
			place = w.vlans[i].name
		}
		if a.critical() {
			w.once(w.t.Error, place+": false alarm "+a.Kind, a)
		} else if a.Severity == "ALARM_SEVERITY_WARNING" {
			w.once(w.t.Log, place+": tolerated warning "+a.Kind, a)
		}
	}
	if view.paged != "" && !slices.ContainsFunc(w.vlans, func(v *vlan) bool { return v.excused.Load() }) {
		w.once(w.t.Error, "check cluster without an outage", view.paged)
	}
}
