# Reboots the host in a second, if it still waits for a reboot. So the answer arrives before the connection ends. The file
# /run/fmp/rebooting exists until the host has booted.

lock
[ -e ./run/reboot-required ] || [ -e ./run/fmp/rebooting ] || has_new_core || answer already-done
begin
touch ./run/reboot-required ./run/fmp/rebooting || exit 1
! has_rpm || replace ./var/lib/fmp/rebooted "$(rpm_state)" || exit 1
if ! systemd-run --quiet --collect --on-active=1s --timer-property=AccuracySec=100ms -- systemctl --no-block reboot; then
    rm -f ./run/fmp/rebooting
    exit 1
fi
answer done
