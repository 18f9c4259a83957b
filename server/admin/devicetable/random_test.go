package devicetable

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"port67/test/bulk"
)

// No table makes the reader panic, and following the proposals of an ambiguous table ends with a reading.
func TestRead_RandomTables(t *testing.T) {
	random := rand.New(rand.NewPCG(6, 7))
	pick := func(list []string) string { return list[random.IntN(len(list))] }
	headings := strings.Split("ip,ip,mac,mac,ipv6,bmc_ip,bmc_mac,host_ip,host_mac,server_ip,ip_old,mac1,hostname,"+
		"fqdn,name,subnet,pwd,Label:x,other,,#,column B,header-hostaddress,parent,duid,enabled", ",")
	cells := strings.Split(`A1,A2,S1,M1,M2,M1,A1,,,x,# y,"a,hostaddress,no`, ",")
	for range bulk.Size(2000, 200) {
		var file string
		separator, width := pick([]string{",", ",", "\t", " "}), 1+random.IntN(6)
		for row := range 1 + random.IntN(3) {
			from := cells
			if row == 0 && random.IntN(4) > 0 {
				from = headings
			}
			for range width + random.IntN(8)/7 {
				file += pick(from) + separator
			}
			file = strings.TrimSuffix(file, separator) + "\n"
		}
		_, _ = Read([]byte(short(file)), Options{Whole: true})
		_, err := readNamed(t, file)
		for a, tries := new(Ambiguous), 0; errors.As(err, &a); tries++ {
			named := a.Choices[0]
			if _, err = readNamed(t, file, named...); tries > 2 || err != nil && !errors.As(err, &a) {
				t.Errorf("%q with %q: %v", file, named, err)
				break
			}
		}
	}
}
