- name: Copy the package
  ansible.builtin.copy:
    src: "{{ solovip_package }}"
    dest: /var/cache/solovip.deb
    mode: "0644"
  register: solovip_copied

# One host after the other. An upgrade keeps what a balancer holds. With --check a new package is not on the host.
- name: Install the package
  ansible.builtin.apt:
    deb: /var/cache/solovip.deb
  throttle: 1
  register: solovip_installed
  when: not (ansible_check_mode and solovip_copied is changed)
