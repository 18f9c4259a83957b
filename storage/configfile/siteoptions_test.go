package configfile

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"port67/internal/feature"
	"port67/storage/config"
)

// levelOf returns the feature level that a text needs, or 0 if the text is invalid.
func levelOf(text string) uint32 {
	c, problems := Decode("dhcp.yaml", []byte(text))
	if len(problems) > 0 {
		return 0
	}
	level, _ := c.Level()
	return level
}

// Each code is refused, needs the level, or was accepted by release 1.2.0, which refused the first two lists.
func TestSiteOptions_EveryCode(t *testing.T) {
	for _, tt := range []struct {
		suffix         string
		refused, later []int
	}{
		{
			"",
			[]int{50, 51, 52, 53, 54, 55, 56, 57, 58, 59, 61, 80, 81, 82, 90, 97, 118, 145},
			[]int{77, 91, 92, 93, 94, 151, 152, 153, 154, 155, 156, 157, 161, 221},
		},
		{
			"6",
			[]int{1, 2, 3, 4, 5, 6, 7, 8, 9, 11, 12, 13, 14, 16, 18, 19, 20, 25, 26, 39, 67, 135, 148},
			[]int{
				15, 37, 38, 43, 44, 45, 46, 47, 48, 53, 61, 62, 66, 68, 79, 80, 81, 85, 87, 89, 90, 91, 92, 93, 98, 99,
				100, 101, 102, 105, 106, 107, 108, 109, 110, 112, 114, 115, 116, 117, 118, 119, 120, 121, 122, 123, 124,
				125, 126, 127, 128, 129, 130, 131, 132, 133, 134, 138, 139, 140,
			},
		},
	} {
		var refused, later []int
		for code := 1; code <= 254; code++ {
			switch levelOf(fmt.Sprintf("options%s: {%d: hex:ffffff00}", tt.suffix, code)) {
			case 0:
				refused = append(refused, code)
			case feature.SiteOptions:
				later = append(later, code)
			}
		}
		if !slices.Equal(refused, tt.refused) || !slices.Equal(later, tt.later) {
			t.Errorf("options%s: %v are refused and %v need the level, want %v and %v",
				tt.suffix, refused, later, tt.refused, tt.later)
		}
	}
}

func TestSiteOptions_Definitions(t *testing.T) {
	for code := range uint8(255) {
		text := fmt.Sprintf("option-definitions: [{name: ours, code: %d, type: text}]", code)
		if config.RefusedOption(code) != "" && levelOf(text) != 0 {
			t.Errorf("option %d can be defined, although it cannot be set", code)
		}
	}
	for code, want := range map[int]uint32{
		3: 0, 121: 0, 150: feature.First, 240: feature.First,
		125: feature.SiteOptions, 156: feature.SiteOptions, 162: feature.SiteOptions,
	} {
		text := fmt.Sprintf("option-definitions: [{name: ours, code: %d, type: text}]\noptions: {ours: vlan=7}", code)
		if got := levelOf(text); got != want {
			t.Errorf("option %d: got level %d, want %d", code, got, want)
		} else if want != 0 && string(decode(t, text).Options[0].Data) != "vlan=7" {
			t.Errorf("option %d: got %q, want vlan=7", code, decode(t, text).Options[0].Data)
		}
	}
}

// Every place needs the level, and WriteForLevel11 leaves what the place has without the option.
func TestSiteOptions_EveryPlace(t *testing.T) {
	const device = `reservations: [{hardware: "02:67:00:00:00:01", hostname: desk%s}]`
	for with, without := range map[string]string{
		"options: {157: 1, routers: [10.67.0.1]}":           "options: {routers: [10.67.0.1]}",
		"options: {157: [{value: 1, classes: [known]}]}":    "{}",
		"options6: {46: [{value: 1, classes: [known]}]}":    "{}",
		"always-send: [157, 42]":                            "always-send: [42]",
		"never-send: [157]":                                 "{}",
		"always-send6: [46]":                                "{}",
		"never-send6: [46]":                                 "{}",
		"by-class: [{classes: [known], options: {157: 1}}]": "{}",
		"option-definitions: [{name: ours, code: 157, type: text}]\noptions: {ours: x}": "{}",
		fmt.Sprintf(device, ", options6: {46: 1}"):                                      fmt.Sprintf(device, ""),
		fmt.Sprintf(device, ", by-class: [{classes: [known], options: {157: 1}}]"):      fmt.Sprintf(device, ""),
	} {
		c := decode(t, with)
		if got := levelOf(with); got != feature.SiteOptions {
			t.Errorf("%s: got level %d, want %d", with, got, feature.SiteOptions)
		}
		for _, r := range c.Reservations { // The same reservation can be stored outside the configuration.
			if got := r.Level(); got != feature.SiteOptions {
				t.Errorf("%s: the reservation has level %d, want %d", with, got, feature.SiteOptions)
			}
		}
		if waiting := c.WriteForLevel11(); len(waiting) != 1 {
			t.Errorf("%s: got %q, want one waiting option", with, waiting)
		}
		got, err := Encode(c)
		want, _ := Encode(decode(t, without))
		if d := cmp.Diff(string(want), string(got)); d != "" || err != nil {
			t.Errorf("%s: %v, -want +got\n%s", with, err, d)
		}
	}
}
