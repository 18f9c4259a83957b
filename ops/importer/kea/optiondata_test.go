package kea

import (
	"encoding/json"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"port67/storage/config"
	"port67/storage/option"
	"port67/storage/option6"
	"port67/test/bulk"
)

// Any octets of any option come back unchanged, also if they do not match the option's type.
func TestOptionData_AnyOctets(t *testing.T) {
	const alphabet = "\x00\x01\x02\x03 ,\\'a.\"\xc3\xa4\xff"
	random, definitions := rand.New(rand.NewPCG(67, 1)), option.NewDefinitions(nil, nil)
	for round := range bulk.Size(60, 6) {
		var want config.Settings
		o := OptionData{Definitions: definitions, IPv6: round%2 == 1}
		for code := uint8(1); code < 255; code++ {
			data := make([]byte, []int{0, 1, 2, 3, 4, 5, 8, 16}[random.IntN(8)])
			for i := range data {
				data[i] = alphabet[random.IntN(len(alphabet))]
			}
			if o.IPv6 && option6.Refused(uint16(code)) == "" {
				want.Options6 = append(want.Options6, config.Option6{Code: uint16(code), Data: [][]byte{data}})
			} else if !o.IPv6 && config.RefusedOption(code) == "" {
				want.Options = append(want.Options, config.Option{Code: code, Data: data})
			}
		}
		entries, rest := o.Split(want)
		var decoded []any
		if text, err := json.Marshal(entries); err != nil || json.Unmarshal(text, &decoded) != nil {
			t.Fatal(err)
		}
		got, err := o.Join(decoded, rest)
		diff := cmp.Diff(want.Options, got.Options, cmpopts.EquateEmpty()) +
			cmp.Diff(want.Options6, got.Options6, cmpopts.EquateEmpty())
		if err != nil || diff != "" {
			t.Fatalf("round %d: %v (-want +got):\n%s", round, err, diff)
		}
	}
}
