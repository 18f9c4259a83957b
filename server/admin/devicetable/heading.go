package devicetable

import (
	"regexp"
	"slices"
	"strings"
)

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
