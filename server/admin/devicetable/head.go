package devicetable

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"port67/internal/csvfile"
)

const (
	// headRows is the number of rows that are searched for the headings, because titles may come first.
	headRows = 30
	// headLen is the number of bytes that are searched for the headings.
	headLen = 256 << 10
	// columnMark precedes the letter of a column that has no heading.
	columnMark = "column "
)

// ErrNetBox is the error for the exports that NetBox offers by itself, none of which has both the card and
// the address.
var ErrNetBox = errors.New("this is a default export of NetBox, which does not pair cards with addresses: " +
	"use the export template in docs/operations/inventory.md, with export=port67 in the URL")

// ErrNoTable is the cause if a file has no column that identifies devices.
var ErrNoTable = errors.New("no column for hardware addresses, client identifiers or DUIDs")

// head describes where a table begins and how its cells are separated.
type head struct {
	ofLeases  []string  // as from listHeadings
	separator rune      // 0 for a list with spaces
	number    int       // the row number of the headings; 0 if there are none
	width     int       // the number of cells in that row, including empty cells at its end
	headings  []string  // if number is 0, the cells of a first row that has no values
	cards     int       // the number of cards in the first rows, if there are no headings
	known     int       // the number of recognized columns, or of values if there are no headings
	infoblox  bool      // each row begins with its kind, and each kind has its own headings
	content   []content // of a table without headings
}

// sample returns the first rows of a text, as UTF-8.
func (r *Reader) sample(separator rune, withComments bool) (rows []csvfile.Row) {
	s := csvfile.Scanner{Rest: r.text.Raw[:min(len(r.text.Raw), headLen)], Separator: separator, Most: cellsMax}
	for len(rows) < 2*headRows && s.Next() {
		if withComments || !isComment(s.Cells) {
			rows = append(rows, csvfile.Row{Number: s.Number, Cells: slices.Clone(s.Cells)})
		}
	}
	return rows
}

// separatorsFor returns the separators to try. declared is 0 if the file declares none.
func separatorsFor(declared rune) []rune {
	if declared != 0 {
		return []rune{declared}
	}
	return append(csvfile.Separators[:], 0)
}

// findHead finds the headings, and the separator with which the most headings are recognized. If the file
// declares a separator, only that separator is tried.
func (r *Reader) findHead(declared rune) (best head, err error) {
	separators := separatorsFor(declared)
	for _, separator := range separators {
		rows := r.sample(separator, true)
		for i := range min(len(rows), headRows) {
			if row := rows[i].Cells; separator != 0 && isInfoblox(row[0]) && len(row) > 1 &&
				!slices.ContainsFunc(row, isValue) {
				return head{separator: separator, infoblox: true}, nil
			}
			if h := r.headAt(rows[i:], separator); h.known > best.known && (separator != 0 || best.width <= 1) {
				best = h
			} else if isNetBox(rows[i].Cells) {
				err = ErrNetBox
			}
		}
	}
	if best.known > 0 {
		return best, nil
	}
	for _, separator := range separators {
		h := plainHead(r.sample(separator, false), separator)
		if h.known > best.known && (separator != 0 || h.cards > best.cards || best.width == 1) {
			best = h
		}
	}
	if best.known > 0 && best.separator == 0 && best.headings != nil {
		return best, fmt.Errorf("%w: the words of the first row are not one heading for each column: remove that "+
			"row, or save the table with commas or tabs", ErrNoTable)
	}
	start := strings.TrimSpace(r.text.Raw)
	if first, _, _ := strings.Cut(start[:min(len(start), 1000)], "\n"); err != nil || isNetBoxJSON(start) {
		return best, ErrNetBox
	} else if best.known == 0 {
		return best, fmt.Errorf("%w: name the columns in the first row, for example address,hardware,name,note; "+
			"the first row is %.80q", ErrNoTable, r.text.UTF8(first))
	}
	return best, nil
}

// headAt returns the head for the first of these rows. Its known is 0 if that row is no row of headings.
func (r *Reader) headAt(rows []csvfile.Row, separator rune) head {
	row := rows[0].Cells
	h := head{separator: separator, number: rows[0].Number, width: len(row), headings: r.headings(row)}
	below := slices.DeleteFunc(slices.Clone(rows[1:]), func(o csvfile.Row) bool { return isComment(o.Cells) })
	holdsCard := func(i int) bool {
		return slices.ContainsFunc(below, func(o csvfile.Row) bool {
			return i < len(o.Cells) && isHardware(o.Cells[i])
		})
	}
	isSplit := func(o csvfile.Row) bool { return len(o.Cells) > 1 }
	if slices.ContainsFunc(row, isValue) || len(h.headings) > columnsMax || separator == 0 && row[0] == "#" ||
		isComment(row) && len(below) > 0 && len(row) > 1 && !slices.ContainsFunc(below, isSplit) {
		return head{}
	}
	h.ofLeases = listHeadings(h.headings, below)
	columns := columnsOf(h.headings, h.ofLeases)
	client, address, subnet, likely := false, false, false, map[string]bool{}
	for _, c := range columns {
		certain := separator != 0 && (c.exact || endsAs(c.fits, plainHeading(c.Name)))
		client = client || isClient(c.fits) && (certain || holdsCard(c.index))
		address = address || certain && (c.fits == fieldAddress || c.fits == fieldListed)
		subnet = subnet || c.fits == fieldSubnet
		if c.fits != "" && (c.exact || !likely[c.fits]) {
			h.known++
		}
		likely[c.fits] = true
	}
	if r.hasNamed(columns, h.headings) {
		h.known, client = h.known+len(r.opt.Named), true
	}
	if isNetBox(row) && len(r.opt.Named) == 0 && (!client || !address && !subnet) ||
		!client && (!address || h.known < 2) {
		return head{}
	}
	return h
}

// hasNamed reports whether columns are named by their headings, and a row has all of these.
func (r *Reader) hasNamed(columns []Column, headings []string) (has bool) {
	for _, named := range r.opt.Named {
		if strings.HasPrefix(named.Heading, columnMark) {
			continue
		}
		at := find(columns, named.Heading, true)
		if has = len(at) > 0 && headings[at[0]] != ""; !has {
			break
		}
	}
	return has
}

// headings returns the cells of a row as text, without the empty cells at its end.
func (r *Reader) headings(row []string) []string {
	for len(row) > 0 && row[len(row)-1] == "" {
		row = row[:len(row)-1]
	}
	out := make([]string, len(row))
	for i, cell := range row {
		out[i] = strings.Clone(Clean(r.plain(cell[:min(len(cell), 2*HeadingMax)])))
	}
	return out
}

// isValue reports whether a cell contains an address with any separator, and so cannot be a heading.
func isValue(cell string) bool {
	separates := func(r rune) bool { return r == '\n' || slices.Contains(csvfile.Separators[:], r) }
	for word := range strings.FieldsFuncSeq(cell, separates) {
		if isAddress(word) || isHardware(word) {
			return true
		}
	}
	return false
}

// isNetBox reports whether a row has the headings of NetBox's table of addresses, devices, interfaces or
// cards.
func isNetBox(row []string) bool {
	has := func(plain ...string) bool { return len(row) < columnsMax && hasHeading(row, plain...) }
	return has("vrf", "rack", "cluster") && has("tenant") && has("status") && has("role") && has("ipaddress") ||
		has("device") && has("label") && has("enabled") && has("type") || has("virtualmachine") && has("enabled") ||
		has("macaddress") && has("primary") && has("parent") && has("interface")
}

// isNetBoxJSON reports whether a text begins like a page of NetBox's API.
func isNetBoxJSON(start string) bool {
	start = strings.Join(strings.Fields(start[:min(len(start), 200)]), "")
	return strings.HasPrefix(start, `{"count":`) && strings.Contains(start, `"next":`)
}

// plainHead returns the head of a table without headings. Its known is 0 if no column has cards.
func plainHead(rows []csvfile.Row, separator rune) head {
	h := head{separator: separator}
	for _, row := range rows {
		for i, cell := range row.Cells {
			card := isHardware(cell)
			if card {
				h.cards++
			}
			if value := card || isAddress(cell); value || separator != 0 && cell != "" {
				h.width = max(h.width, i+1)
				if value {
					h.known++
				}
			}
		}
	}
	if separator == 0 {
		h.width++ // The rest of a line is one cell.
	}
	if h.cards == 0 {
		return head{}
	}
	if !slices.ContainsFunc(rows[0].Cells, isValue) {
		h.headings = rows[0].Cells
	}
	return h
}

// plainColumns returns the columns of a table without headings, as their values suggest them. The first two
// columns of text are the name and the note.
func (r *Reader) plainColumns() []Column {
	columns := make([]Column, r.head.width)
	for i := range columns {
		columns[i] = Column{Name: columnMark + csvfile.Letter(i), index: i}
	}
	r.head.content = r.survey(columns, func(*Column) bool { return true })
	texts := []string{fieldName, fieldNote}
	if len(r.opt.Named) > 0 { // An operator who names columns also names these.
		texts = nil
	} else if has := r.head.content; r.head.separator == 0 && has[0].cards > 0 &&
		(len(has) == 2 || len(has) == 3 && has[2].filled == 0) {
		columns[0].fits, columns[1].fits, columns[1].exact = fieldHardware, fieldEthers, true
		return columns[:2]
	}
	for i, has := range r.head.content {
		switch c := &columns[i]; {
		case has.addresses > has.cards && (i == 0 || 10*has.addresses >= has.filled || r.head.separator == 0):
			c.fits = fieldAddress
		case has.cards > 0 && 10*has.cards >= has.filled:
			c.fits = fieldHardware
		case i < len(r.head.headings) && len(r.head.headings[i]) <= HeadingMax && IsSecret(r.head.headings[i]):
			c.secret = true
		case has.filled > 0 && len(texts) > 0:
			c.fits, c.exact, texts = texts[0], true, texts[1:]
		}
	}
	if r.head.separator == 0 && r.head.content[len(columns)-1].filled == 0 {
		return columns[:len(columns)-1]
	}
	return columns
}

// headingWord matches a word of a heading, in hostIP, BMCAddress, host_ip and "Host IPv4" alike.
var headingWord = regexp.MustCompile(`I[Pp]v[46]|i(?:LO|DRAC|RMC)|\p{Lu}?\p{Ll}+|\p{Lu}+|\pL+|\d+`)

// wordBegins matches the place between an abbreviation and the next word.
var wordBegins = regexp.MustCompile(`(\p{Lu})(\p{Lu}\p{Ll}\p{Ll})`)

// wordsOf returns the words of a heading in lower case.
func wordsOf(heading string) []string {
	words := headingWord.FindAllString(wordBegins.ReplaceAllString(heading, "$1 $2"), -1)
	for i := range words {
		words[i] = strings.ToLower(words[i])
	}
	return words
}

// hasWord reports whether a heading has one of the words in a list with spaces.
func hasWord(heading, list string) bool {
	return slices.ContainsFunc(wordsOf(heading), func(w string) bool { return isIn(w, list) })
}

func isIn(word, list string) bool { return strings.Contains(" "+list+" ", " "+word+" ") }

// Lists of words in headings.
const (
	addressWords  = "ip ips ipv ipv4 ipv6 ipaddr ipaddress ipaddresses"
	hardwareWords = "mac macs macaddr macaddress macaddresses hwaddr hwaddress"
	generalWords  = addressWords + " " + hardwareWords + " address addresses addr adresse v of"
	// controllerWords name the management controller, which has a card and an address of its own.
	controllerWords = "bmc ipmi ilo idrac drac imm xcc cimc irmc ilom oob oobm rac redfish power"
	// neighbourWords name other hosts than the device of the row.
	neighbourWords = "gateway gw router dns nameserver nameservers ntp tftp next relay switch pdu nat " +
		"netmask mask broadcast"
	// fabricWords name networks that have cards of their own.
	fabricWords = "ib infiniband storage iscsi san"
	// thingWords name what has a name, and is not a device.
	thingWords = "user username login account group site rack room location os image file filename domain " +
		"vlan interface nic port model vendor manufacturer role first last owner network subnet scope pool zone " +
		"cluster profile tenant platform"
	formerWords = "old previous prev former legacy original orig"
	switchWords = "enabled enable active disabled disable"
	secretWords = "pass pw pwd psk pin secret secrets token tokens credential credentials creds community priv"
	keyWords    = "api private secret access auth wpa wifi encryption ipmi bmc snmp license licence " +
		"recovery luks bitlocker"
)

// likelyKind returns the kind of column that a heading such as Printer IP or AP name suggests, or "".
func likelyKind(heading string) string {
	switch plain := plainHeading(heading); {
	case endsAs(fieldAddress, plain):
		return fieldAddress
	case endsAs(fieldHardware, plain), hasWord(heading, hardwareWords):
		return fieldHardware
	case hasWord(heading, addressWords+" address addr"):
		return fieldAddress
	case strings.HasSuffix(plain, "name") && !strings.HasSuffix(plain, "username") &&
		!hasWord(heading, thingWords) && !IsSecret(heading):
		return fieldName
	}
	return ""
}

// endsAs reports whether a normalized heading ends like that of an address or a hardware address.
func endsAs(kind, plain string) bool {
	plain = strings.TrimSuffix(plain, "address")
	return kind == fieldAddress && strings.HasSuffix(plain, "ip") ||
		kind == fieldHardware && strings.HasSuffix(plain, "mac")
}

// endsWithKind reports whether nothing follows the words of a heading that name an address or a card. A word
// after them, as in ip_old, can change the meaning.
func endsWithKind(heading string) bool {
	words := wordsOf(heading)
	if n := len(words) - 1; n > 0 && isIn(words[n], "4 6") {
		words = words[:n]
	}
	return len(words) > 0 && isIn(words[len(words)-1], generalWords)
}

// controllerPart matches the beginning of a normalized heading such as BMCIP.
var controllerPart = regexp.MustCompile(`^(bmc|ipmi|ilo|idrac)`)

func isController(c *Column) bool {
	return hasWord(c.Name, controllerWords) || controllerPart.MatchString(plainHeading(c.Name))
}

// mayBeController reports whether a heading has a word that means a management controller only at some sites.
// At others, LOM is a card on the mainboard.
func mayBeController(c *Column) bool { return hasWord(c.Name, "lom sp") }

func isHost(c *Column) bool { return !isController(c) }
func isOwn(c *Column) bool  { return !hasWord(c.Name, neighbourWords) }

// mayBelong reports whether an address and a card can be those of one interface, as far as their headings
// show.
func mayBelong(address, card *Column) bool {
	isNumbered := func(one *Column) bool { return strings.ContainsAny(one.owner, "0123456789") }
	return isHost(address) == isHost(card) && isOwn(address) == isOwn(card) &&
		(!isNumbered(address) || !isNumbered(card)) &&
		(card.owner == "" || !hasWord(address.Name, fabricWords) || hasWord(card.Name, fabricWords)) &&
		(!mayBeController(address) || mayBeController(card)) &&
		(!hasWord(card.Name, "vm guest") || !hasWord(address.Name, "host hypervisor"))
}

// ownerOf returns the words of a heading that say whose address or card the column holds, such as bmc.
func ownerOf(c *Column) string {
	if strings.HasPrefix(c.Name, columnMark) {
		return ""
	}
	var own []string
	words := wordsOf(c.Name)
	for i, w := range words {
		if version := isIn(w, "4 6") && i > 0 && isIn(words[i-1], generalWords); !version &&
			!isIn(w, generalWords) {
			own = append(own, w)
		}
	}
	return strings.Join(own, "")
}

// secretPart matches the parts of a normalized heading that suggest a secret, also inside a word.
var secretPart = regexp.MustCompile(`passw(or[dt]|d)|passphrase|passcode|kennwort|contraseña|motdepasse|` +
	`wachtwoord|пароль|密码|密碼|パスワード|secret($|key)|token$|(api|private|auth|priv)key|` +
	`snmpcommunity|(root|admin|user|vnc|bmc|ipmi|ilo|drac)(pw|pass)|(bmc|ipmi|snmp)auth$|^kg$|` +
	`psk$|roothash|snmpr[ow]$`)

// IsSecret reports whether a heading, or the key of a label, suggests a secret.
func IsSecret(heading string) bool {
	return secretPart.MatchString(plainHeading(heading)) ||
		hasWord(heading, secretWords) && !hasWord(heading, "ring fail") ||
		hasWord(heading, "key keys") && hasWord(heading, keyWords)
}

// urlPassword matches the user and the password of a URL. People do not escape a password, so it may contain
// the delimiters of a URL.
var urlPassword = regexp.MustCompile(`(://[^/?#\s:"<>\[]*):([^@\s"<>]+(?:@[^/?#@\s"<>]*)*)@(sha256:)?`)

// portFirst matches a text that begins with a port, and so is no password.
var portFirst = regexp.MustCompile(`^\d+[/?#;,|]`)

// WithoutPasswords removes the passwords from the URLs in a text.
func WithoutPasswords(text string) string {
	if !strings.Contains(text, "@") {
		return text
	}
	return urlPassword.ReplaceAllStringFunc(text, func(match string) string {
		parts := urlPassword.FindStringSubmatch(match)
		if isImage := parts[3] != ""; isImage || portFirst.MatchString(parts[2]) {
			return match
		}
		return parts[1] + "@"
	})
}
