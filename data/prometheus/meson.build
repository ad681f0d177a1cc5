install_data('faering-alerts.yml', install_dir: get_option('datadir') / 'faering/prometheus')
