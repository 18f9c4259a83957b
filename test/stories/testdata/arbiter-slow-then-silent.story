# A person waits for as long as the other node may ask, which counts from their last contact.
use-arbiter
rivals
found n1
join n2
settle
lead n1
protected
slow-disk 2s n1 n2
wait 90s
arbiter down n1 n2
cut n1
slow-disk 0s n1 n2
wait 6s
try-take-over n1
recovers n1
arbiter works n2
lacks-quorum n2
reunite
served
