# The commands, API methods and configuration keys of the last release that the comparison omits, with the reasons.
dhcpctl backup restore: It replaces the cluster. The sample data of each release show that its backups open.
dhcpctl backup schedule: It installs a systemd timer on the host.
dhcpctl cluster upgrade run: It restarts nodes, and its answer depends on the release.
dhcpctl cluster upgrade wait: It waits until a node can stop, which a single node never can.
dhcpctl load: It measures delays.
dhcpctl probe: It collects offers for a fixed time, so a busy machine changes its answer.
dhcpctl top: It shows rates until it is interrupted.
dhcpctl capture: &stream It is a stream without an end, and what it shows depends on the moment at which it starts.
dhcpctl events: *stream
dhcpctl lease watch: *stream
CaptureService.CaptureMessages: *stream
DeviceService.WatchMessages: *stream
EventService.WatchEvents: *stream
LeaseService.WatchLeases: *stream
