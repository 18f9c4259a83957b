package devices

import (
	"cmp"
	"context"
	"fmt"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/devicetable"
	"port67/storage/config"
	"port67/storage/config/blocklist"
	"port67/storage/configfile"
	"port67/storage/lease"
)

// tableNote says what the blocks of a table mean. They lack DUIDs, because finding the DUID of a card takes a
// search of all nodes.
const tableNote = "The devices can use their running leases, but cannot renew them. " + cardsOnlyNote

// draftTable adds a block for each row of a table. reason is for the rows that have none.
func (s *Service) draftTable(ctx context.Context, d *blockDraft, table []byte, reason string,
) (*adminv1.DraftDeviceBlockResponse, error) {
	rows, remarks, err := devicetable.ReadBlocks(table)
	if err != nil {
		return nil, api.ErrField("table", "%v", err)
	}
	resp := &adminv1.DraftDeviceBlockResponse{Notes: remarks}
	names := blocklist.NamesIn(d.Config)
	blocked := blocklist.All(d.Config)
	var added []config.Class
	var repeated []int
	for _, row := range rows {
		if blocked[row.ID] {
			repeated = append(repeated, row.Number)
			continue
		}
		if err := s.checkLevel("table", row.ID, len(row.ID.Value) == lease.GUIDLen); err != nil {
			return nil, err
		}
		blocked[row.ID] = true
		class := names.NewClass(row.ID, cmp.Or(row.Reason, reason))
		added = append(added, class)
		b, _ := blockOf(&class)
		resp.AddedBlocks = append(resp.AddedBlocks, b.message())
	}
	c := d.Config.WithClasses(added)
	if problems := c.Validate(); len(problems) > 0 {
		return nil, api.ErrField("table", "too many blocks for one configuration (%s: %s): remove rows, or "+
			"combine them into vendor prefixes", problems[0].Path, problems[0].Text)
	}
	if len(repeated) > 0 {
		resp.Notes = append(resp.Notes, describeRepeated(repeated))
	}
	source := d.source()
	if n := len(resp.GetAddedBlocks()); n > 0 {
		if err := configs.ReserveText(ctx, string(table), classPerRow); err != nil {
			return nil, err
		}
		if source, err = configfile.AppendClasses(source, d.Config, c); err != nil {
			return nil, err
		}
		resp.Notes = append(resp.Notes, tableNote)
		resp.Comment = "add " + humanize.Count(n) + humanize.Plural(n, " block", " blocks") + " from a table"
	}
	d.Next = d.With(c, "", source)
	return resp, nil
}

// classPerRow is the approximate size of the text of a block, as a multiple of the size of its row.
const classPerRow = 5

// describeRepeated returns the note for the rows whose devices have a block already.
func describeRepeated(rows []int) string {
	const remedy = " To change the reason of a block, block that one device again."
	if len(rows) == 1 {
		return fmt.Sprintf("Row %d changes nothing, because its device has a block or an earlier row.", rows[0]) +
			remedy
	}
	return fmt.Sprintf("%s rows change nothing, because their devices have a block or an earlier row; "+
		"the first is row %d.", humanize.Count(len(rows)), rows[0]) + remedy
}
