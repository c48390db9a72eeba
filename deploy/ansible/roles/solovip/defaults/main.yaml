# solovip_package, solovip_interface and solovip_addresses have no defaults: see inventory.yaml.

# For balancers without a configuration of their own.
solovip_router_id: 51
solovip_priority: 100

# More of the configuration, in keepalived's language: guards, checks, virtual servers. All balancers get it.
solovip_more: ""

# For how many seconds the role waits for the status OK. Raise it for guarded services that start slowly.
solovip_wait: 60
