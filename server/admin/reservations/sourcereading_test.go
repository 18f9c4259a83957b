package reservations_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// spelled expands a table with spaces between its rows, in which A1 is an address and M1 a card.
func spelled(table string) string {
	table = regexp.MustCompile(`A(\d)`).ReplaceAllString(table, "10.67.2.$1")
	table = regexp.MustCompile(`M(\d)`).ReplaceAllString(table, "02-67-00-00-01-0$1")
	return strings.NewReplacer(" ", "\n", "~", " ").Replace(table) + "\n"
}

// reading lists the field of each column, or its key if the column is a label.
func reading(resp *adminv1.ImportReservationsResponse) string {
	var out []string
	for _, c := range resp.GetColumns() {
		out = append(out, strings.Replace(c.GetField(), "labels", "="+c.GetLabel(), 1))
	}
	return strings.Join(out, ",")
}

// had makes the reservations that some release has made of the source's earlier table. An empty want means
// that the next table is refused.
func TestSource_KeepsItsReading(t *testing.T) {
	const two, labelled = "ip,mac A1,M1 A2,M2", "ip,mac,label:os_ip A1,M1,A5"
	for name, c := range map[string]struct{ had, next, named, want string }{
		"rows change":         {two, "ilo_ip,mac A3,M3 A4,M1 A2,M2", "", "address,hardware"},
		"another separator":   {two, "ip;switch_mac A1/24;M1", "", "address,hardware"},
		"a list":              {two, "os_ip~ilo_ip~mac A5~A1~M1", "", "=os_ip,address,hardware"},
		"a new exact heading": {two, "ip,ilo_ip,mac A5,A1,M1", "", "address,=ilo_ip,hardware"},
		"all rows move":       {two, "ip,mac,last_ip A5,M1,A1 A6,M2,A2", "", "address,hardware,=last_ip"},
		"an empty successor":  {two, "legacy_ip,new_ip,mac A1,,M1", "", "address,=new_ip,hardware"},
		"a renamed name":      {"ip,mac,name A1,M1,a", "ip,mac,hostname,fqdn A1,M1,a,a.example.org", "", "address,hardware,hostname,=fqdn"},
		"another's address":   {two, "host_ip,vm_ip,mac A2,A1,M1 ,A2,M2", "", "=host_ip,address,hardware"},
		"two versions":        {two, "ipv4,ipv6,mac A1,2001:db8::1,M1", "", "address,=ipv6,hardware"},
		"two cards":           {two, "ip,a_mac,b_mac A1,M5,M1", "", "address,=a_mac,hardware"},
		"a further card":      {two, "ip,mac,wifi_mac A1,M1,M5", "", "address,hardware,hardware"},
		"a new subnet":        {two, "os_addr,mac,subnet A1,M1,", "", "address,hardware,subnet"},
		"a new field":         {two, "ip,mac,host,username A1,M1,a,b", "", "address,hardware,hostname,=username"},
		"renumbered":          {two, "old_ip,ip,mac A1,A5,M1 A2,A6,M2", "", "=old_ip,address,hardware"},
		"a copy beside ip":    {two, "seen_ip,ip,mac A1,A5,M1 A2,A2,M2", "", "=seen_ip,address,hardware"},
		"two columns agree":   {two, "a_ip,b_ip,mac A1,A5,M1 A6,A2,M2", "", ""},
		"no row agrees":       {two, "ilo_ip,mac A5,M1", "", ""},
		"a new source":        {"ip,mac", "ilo_ip,mac A1,M1", "", ""},
		"a neighbour":         {labelled, "pdu_ip,os_ip,mac A1,A5,M1", "", "address,=os_ip,hardware"},
		"all rows are new":    {labelled, "a_ip,os_ip,mac A2,A6,M2", "", "address,=os_ip,hardware"},
		"named":               {labelled, "ilo_ip,os_ip,mac A1,A5,M1", "address=os_ip", "=ilo_ip,address,hardware"},
		"renamed":             {labelled, "ilo_ip,ip,mac A1,A5,M1", "", "=ilo_ip,address,hardware"},
		"marked":              {labelled, "label:ilo_ip,os_ip,mac A1,A5,M1", "", "=ilo_ip,address,hardware"},
		"equal headings":      {"ip,mac,label:ip A1,M1,A5", "ip,mac,ip A1,M1,A5", "", "address,hardware,=ip"},
		"a place":             {"ip,circuit_id A1,text:a", "a_ip,b_ip,circuit_id A5,A1,text:a", "", "=a_ip,address,circuit_id"},
		"a client identifier": {"ip,client_id A1,text:ab", "a_ip,b_ip,client_id A5,A1,text:ab", "", "=a_ip,address,client_id"},
		"a host name":         {"ip,mac,host A1,M1,Db.example.org", "ip,mac,hostname,fqdn A1,M1,b,Db.example.org", "", "address,hardware,=hostname,hostname"},
		"an empty host name":  {"ip,mac,label:fqdn A1,M1,a", "ip,mac,host,fqdn A1,M1,,a", "", "address,hardware,hostname,=fqdn"},
		"a name":              {"ip,mac,name A1,M1,a", "ip,mac,ap_name,site_name A1,M1,b,a", "", "address,hardware,=ap_name,name"},
		"a second host name":  {"ip,mac,host,name A1,M1,a,b", "ip,mac,hostname,dns_name A1,M1,a,b", "", "address,hardware,hostname,name"},
		"only that second":    {"ip,mac,name A1,M1,b", "ip,mac,fqdn,dns_name A1,M1,,b", "", "address,hardware,hostname,name"},
		"no cards":            {two, "ip,client_id,switch_mac A1,M1,", "", "address,client_id,hardware"},
		"cards as labels":     {"ip,mac,mac1,mac2 A1,M1,M2,M3", "ip,client_id,mac1,mac2 A1,M1,M2,M3", "", "address,client_id,=mac1,=mac2"},
		"a neighbour's card":  {"ip,mac,mac1,pdu_mac A1,M1,M2,M3", "ip,client_id,mac1,pdu_mac A1,M1,M2,M3", "", "address,client_id,=mac1,=pdu_mac"},
		"all names change":    {"ip,mac,name A1,M1,a", "ip,mac,username A1,M1,b", "", "address,hardware,name"},
		"no name":             {"ip,mac,username A1,M1,a", "ip,mac,username A1,M1,a", "", "address,hardware,=username"},
		"a secret":            {"ip,mac,name A1,M1,a", "ip,mac,community_name A1,M1,a", "", "address,hardware,"},
		"a note":              {"ip,mac,note A1,M1,a", "ip,mac,remark,note A1,M1,b,a", "", "address,hardware,=remark,note"},
		"Windows":             {"ip,mac,host,name A1,M1,a,b~c", "IPAddress,ClientId,Name,ScopeName A1,M1,a,b~c", "", "address,client_id,hostname,hostname"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newSourceRig(t, "{name: a}")
			_, err := r.deliver("a", spelled(c.had), "")
			admintest.WantCode(t, err, codes.OK)
			for _, preview := range []bool{true, false, true} {
				resp, err := r.records.ImportReservations(admintest.Deadline(t), &adminv1.ImportReservationsRequest{
					Source: "a", Table: []byte(spelled(c.next)), Columns: strings.Fields(c.named), ValidateOnly: preview,
				})
				if got := reading(resp); got != c.want || err != nil && !strings.Contains(err.Error(), "--column") {
					t.Fatalf("got %q, %v, want %q", got, err, c.want)
				}
			}
		})
	}
}

func TestSource_OnlyItsOwnReservationsShowAReading(t *testing.T) {
	r := newSourceRig(t, "{name: a}")
	_, err := r.deliver("", spelled("ip,mac A1,M1"), "")
	admintest.WantCode(t, err, codes.OK)
	for _, source := range []string{"", "a"} {
		if _, err := r.deliver(source, spelled("ilo_ip,mac A1,M1"), ""); !strings.Contains(fmt.Sprint(err), "unclear") {
			t.Errorf("%q: got %v, want a refusal", source, err)
		}
	}
}

// Before the key columns exists, a source with a URL keeps its reading.
func TestSource_ReadingBeforeFinalize(t *testing.T) {
	c := admintest.SampleAt(t, feature.NamedColumns-1)
	r, i := sourceRigOf(t, c, ""), newInventory(t)
	r.follow(i, "")
	i.set(says(200, spelled("ilo_ip,os_ip,mac A1,A5,M1")))
	if err := r.sync(); !strings.Contains(fmt.Sprint(err), "in the configuration of the source") {
		t.Errorf("got %v, want a remedy with the key columns", err)
	}
	for _, table := range []string{"address,label:os_ip,mac A1,A5,M1", "ilo_ip,os_ip,mac A1,A5,M1 A2,A6,M2"} {
		i.set(says(200, spelled(table)))
		admintest.WantCode(t, r.sync(), codes.OK)
	}
	r.want("a", "1=1 2=2")
}
