package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"port67/client"
	"port67/client/contexts"
	"port67/internal/certs"
	"port67/internal/textfile"
)

// port67 is the provider.
type port67 struct{}

func newProvider() provider.Provider { return port67{} }

// settings are the provider's settings. Omitted settings come from the same sources as in dhcpctl.
type settings struct {
	Servers   types.List   `tfsdk:"servers"`
	CA        types.String `tfsdk:"ca"`
	Token     types.String `tfsdk:"token"`
	TokenFile types.String `tfsdk:"token_file"`
	Cert      types.String `tfsdk:"cert"`
	Key       types.String `tfsdk:"key"`
	Socket    types.String `tfsdk:"socket"`
	Context   types.String `tfsdk:"context"`
}

// Metadata implements provider.Provider.
func (port67) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName = "port67"
}

// Schema implements provider.Provider.
func (port67) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	text := func(description string) schema.StringAttribute {
		return schema.StringAttribute{Optional: true, Description: description}
	}
	secret := func(description string) schema.StringAttribute {
		return schema.StringAttribute{Optional: true, Sensitive: true, Description: description}
	}
	resp.Schema = schema.Schema{
		Description: "Reservations, addresses and parts of the configuration of a Port67 cluster. Settings " +
			"that you omit are read from the environment variables of dhcpctl.",
		Attributes: map[string]schema.Attribute{
			"servers": schema.ListAttribute{
				Optional: true, ElementType: types.StringType,
				Description: "HOST:PORT of nodes. The first with a quorum is used (DHCPCTL_SERVER, with commas).",
			},
			"ca":         text("The CA certificate of the cluster: a path or PEM text (DHCPCTL_CA)."),
			"token":      secret("An API token."),
			"token_file": text("A file with an API token (DHCPCTL_TOKEN_FILE)."),
			"cert":       text("A client certificate instead of a token: a path or PEM text (DHCPCTL_CERT)."),
			"key":        secret("The private key of the certificate: a path or PEM text (DHCPCTL_KEY)."),
			"socket":     text("The local socket of a node on this machine, instead of servers (DHCPCTL_SOCKET)."),
			"context": text("The name of a connection saved with dhcpctl context (PORT67_CONTEXT). The context " +
				"supplies the settings that you omit. PORT67_CONTEXT and the default context apply only if " +
				"neither servers nor a socket are specified."),
		},
	}
}

// Configure implements provider.Provider. The connection is opened only by the first call.
func (port67) Configure(ctx context.Context, req provider.ConfigureRequest,
	resp *provider.ConfigureResponse,
) {
	var s settings
	if resp.Diagnostics.Append(req.Config.Get(ctx, &s)...); resp.Diagnostics.HasError() {
		return
	}
	if !req.Config.Raw.IsFullyKnown() {
		c := newCluster(unconfiguredConn{})
		resp.ResourceData, resp.DataSourceData = c, c
		return
	}
	options, err := s.options(os.Getenv)
	if err != nil {
		resp.Diagnostics.AddError("Cannot connect to the cluster", err.Error())
		return
	}
	conn, err := client.Dial(options)
	if err != nil {
		resp.Diagnostics.AddError("Cannot connect to the cluster", err.Error())
		return
	}
	c := newCluster(conn)
	resp.ResourceData, resp.DataSourceData = c, c
}

// saved returns the defaults for omitted settings, in the same order as dhcpctl: the context that the
// settings name, then the environment, then the context in PORT67_CONTEXT or the default context.
func (s *settings) saved(getenv func(string) string) (contexts.Context, error) {
	environment := contexts.Context{
		CA: getenv("DHCPCTL_CA"), Cert: getenv("DHCPCTL_CERT"), Key: getenv("DHCPCTL_KEY"),
		Token: getenv("DHCPCTL_TOKEN_FILE"), Socket: getenv("DHCPCTL_SOCKET"),
	}
	if v := getenv("DHCPCTL_SERVER"); v != "" {
		environment.Servers = strings.Split(v, ",")
	}
	name := s.Context.ValueString()
	servers := len(environment.Servers) + len(s.Servers.Elements())
	if name == "" && (servers > 0 || environment.Socket+s.Socket.ValueString() != "") {
		return environment, nil
	}
	file, err := contexts.Read(getenv)
	if err != nil && !errors.Is(err, contexts.ErrNoHome) {
		return environment, err
	}
	if name = cmp.Or(name, getenv("PORT67_CONTEXT"), file.Current); name == "" {
		return environment, nil
	}
	i := file.Find(name)
	if i < 0 {
		return environment, fmt.Errorf("context %s: not found; to list all contexts: dhcpctl context list", name)
	}
	return file.Contexts[i], nil
}

// options returns the options for the connection to the cluster.
func (s *settings) options(getenv func(string) string) (o client.Options, err error) {
	saved, err := s.saved(getenv)
	if err != nil {
		return o, err
	}
	if o.Servers = texts(s.Servers.Elements()); len(o.Servers) == 0 && s.Socket.ValueString() == "" {
		o.Servers = saved.Servers
	}
	if len(o.Servers) == 0 {
		if o.Socket = cmp.Or(s.Socket.ValueString(), saved.Socket); o.Socket == "" {
			err = errors.New("no nodes are configured: set servers, ca and token, or context")
		}
		return o, err
	}
	if o.CA, err = read("ca", cmp.Or(s.CA.ValueString(), saved.CA)); err != nil {
		return o, err
	}
	o.Token = textfile.Trim(s.Token.ValueString())
	if o.Token != "" {
		return o, nil
	}
	if file := cmp.Or(s.TokenFile.ValueString(), saved.Token); file != "" && s.Cert.ValueString() == "" {
		token, err := read("token_file", file)
		o.Token = textfile.Trim(string(token))
		return o, err
	}
	cert := cmp.Or(s.Cert.ValueString(), saved.Cert)
	if cert == "" {
		return o, errors.New("no credentials are configured: set token, token_file, or cert and key")
	}
	certPEM, err := read("cert", cert)
	if err != nil {
		return o, err
	}
	keyPEM, err := read("key", cmp.Or(s.Key.ValueString(), saved.Key))
	if err != nil {
		return o, err
	}
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return o, fmt.Errorf("cert and key: %w", err)
	}
	o.Certificate = &pair
	return o, nil
}

// read returns the contents of the file that a setting names, or the setting's value if it is the text
// itself.
func read(setting, value string) ([]byte, error) {
	if strings.Contains(value, "-----BEGIN ") {
		return []byte(value), nil
	}
	if value == "" {
		return nil, fmt.Errorf("%s: missing: set it to a file path", setting)
	}
	b, err := certs.ReadFile(value)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", setting, err)
	}
	return b, nil
}

// Resources implements provider.Provider.
func (port67) Resources(context.Context) []func() resource.Resource {
	return []func() resource.Resource{newReservations, newParts}
}

// DataSources implements provider.Provider.
func (port67) DataSources(context.Context) []func() datasource.DataSource { return lookups() }
