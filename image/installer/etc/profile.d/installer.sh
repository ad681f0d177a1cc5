# shellcheck shell=sh
# What each console shows after the automatic login.
if [ -e /run/faering/installer/user-data ]; then
    echo "This installer runs unattended. Ctrl-C gives you a shell, and does not stop it."
    journalctl --follow --no-tail --output=cat --unit=faering-install.service
else
    echo "This system runs from memory. To install Faering on a disk, type:"
    printf '\n    faering host install\n\n'
fi
