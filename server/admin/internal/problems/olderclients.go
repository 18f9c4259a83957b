package problems

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"

	adminv1 "port67/proto/admin/v1"
)

// witnessesSince is the first release, as the N of 0.N, whose dhcpctl knows that a witness is always drained.
const witnessesSince = 5

// warningSince returns the first release, as the N of 0.N, whose dhcpctl knows that an impairment of this
// kind is only a warning. Earlier releases call it critical. The result is 0 if the kind is critical.
func warningSince(kind string) int {
	switch kind {
	case ImpairedOffers:
		return 3
	case ImpairedAddress:
		return 4
	case impairedDisk, impairedDistance, impairedRelay, impairedRoom, impairedLevel, impairedBoot:
		return 5
	case impairedWait:
		return 6
	}
	return 0
}

// FitToCaller removes from a status whatever the caller would judge as worse than it is. This affects only an
// older dhcpctl (design/admin.md#older-clients).
func FitToCaller(ctx context.Context, st *adminv1.GetStatusResponse) {
	release := callerRelease(ctx)
	st.Impairments = slices.DeleteFunc(st.Impairments,
		func(i *adminv1.Impairment) bool { return release < warningSince(i.GetKind()) })
	for _, n := range st.GetNodes() {
		if n.GetWitness() && release < witnessesSince {
			n.Drained = false
		}
	}
}

// callerRelease returns N if the caller is dhcpctl 0.N, and math.MaxInt for all other callers.
func callerRelease(ctx context.Context) int {
	agent := strings.Join(metadata.ValueFromIncomingContext(ctx, "user-agent"), " ")
	version, is := strings.CutPrefix(agent, "dhcpctl/")
	var minor int
	_, err := fmt.Sscanf(version, "v0.%d.", &minor)
	switch {
	case !is:
		return math.MaxInt
	case strings.HasPrefix(version, "devel"), strings.HasPrefix(version, "v0.0.0-"):
		return 4 // Since 0.5.0, every build has the number of a release.
	case err != nil:
		return math.MaxInt
	}
	return minor
}
