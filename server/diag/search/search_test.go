package search

import "testing"

func TestText_In(t *testing.T) {
	const hardware = "00:50:56:c4:0e:9d"
	for field, lists := range map[string]struct{ finds, misses []string }{
		hardware: {
			[]string{
				"0E-9D", "0e9d", "c4.0e9d", "C4 0E 9D", "00-50-56", "005056", "0050.56", "0050.56c4.0e9d", "e9d", "c40",
				"4.0e9d", "005056-c40e9d", "c4:e:9d", "c4:e", "c4-0", "0:50:56:c4:e:9d", "56-", "-c4", "\u00a0c40e ",
				"ethernet 00:50:56:c4:0e:9d", "01-00-50-56-C4-0E-9D", "",
			},
			[]string{"50.56", "505", "9d-0e", "40e9", "c4::0e", "0:50:56:c4:e:9", "00-c4", "9d-"},
		},
		"id:01005056c40e9d": {[]string{"0E-9D", "0050.56c4.0e9d"}, []string{"e-d"}},
		"Küche-Straße":      {[]string{"KÜCHE", "ku\u0308che", "STRASSE", "ＫÜＣＨＥ"}, []string{"kuche", "köche"}},
		"10.10.0.10": {
			[]string{"10.10.0.10/24", "10.10.0.10/32", "010.010.000.010", "10.10.00.10/8"},
			[]string{"10.10.0.1/24", "010.010.000.001", "10.10.0.10/33", "10.10.0.10/", "010.010.000.008"},
		},
		"10.10.0.0":         {[]string{"10.10.0.0/8"}, []string{"10.10.0.0/24"}},
		"2001:db8::a":       {[]string{"2001:DB8::A/64", "2001:0db8:0:0::000a"}, []string{"2001:db8::/64"}},
		"01:00:10:00:00:10": {[]string{"0100.1000.0010"}, []string{"010.010.000.010"}},
		"ΟΔΟΣ":              {[]string{"οδος"}, nil},
		"annas-phone":       {[]string{"Anna's phone", "Anna’s Phone", "annas_phone"}, []string{"anna phone"}},
		"xxx":               {nil, []string{"扫描仪"}},
	} {
		for _, words := range lists.finds {
			if !For(words).In(field) {
				t.Errorf("%q does not find %q; its forms are %q", words, field, For(words).Forms())
			}
		}
		for _, words := range lists.misses {
			if For(words).In(field) {
				t.Errorf("%q finds %q; its forms are %q", words, field, For(words).Forms())
			}
		}
	}
}

func TestText_Resembles(t *testing.T) {
	for _, c := range []struct {
		words, stored string
		want          bool
	}{
		{"Küche", "K-che", true}, {"Küche", "Ku-che.example.org", true}, {"Küche", "stock-check", false},
		{"Küchen-Tür", "K-chen-T-r-2", true}, {"扫描仪", "xxx", false}, {"李的iPad", "iPad", false}, {"äöü", "xxx", false},
	} {
		if got := For(c.words).Resembles(c.stored); got != c.want {
			t.Errorf("%q resembles %q: got %v, want %v", c.words, c.stored, got, c.want)
		}
	}
}

func TestLegible(t *testing.T) {
	for sent, want := range map[string]string{
		"K\xfcche": "Küche", "Ku\u0308che": "Küche", "a\x1b[2J\n": "a\ufffd[2J\ufffd", "a\u202eb\x9b": "ab\ufffd",
	} {
		if got := Legible(sent); got != want {
			t.Errorf("%q: got %q, want %q", sent, got, want)
		}
	}
}

// Every text finds itself, also on another node, which receives only the forms.
func FuzzFor(f *testing.F) {
	for _, seed := range []string{"0E-9D", "Küche", ":", "a:", "ethernet ", "1.2 3", "\xff"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, words string) {
		forms := For(words).Forms()
		if len(forms) > 0 && !For(forms[0], forms...).In(words) {
			t.Errorf("%q does not find itself; its forms are %q", words, forms)
		}
	})
}
