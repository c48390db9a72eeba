- name: Copy the package
  ansible.builtin.copy:
    src: "{{ solovip_package }}"
    dest: /var/cache/solovip.deb
    mode: "0644"
  register: solovip_copied

# The module apt needs seconds for the same answer.
- name: See whether that version is installed
  ansible.builtin.shell:
    cmd: test "$(dpkg-query -Wf '${db:Status-Status} ${Version}' solovip)" = "installed $(dpkg-deb -f /var/cache/solovip.deb Version)"
  register: solovip_current
  check_mode: false
  changed_when: false
  failed_when: false

# One host after the other. An upgrade keeps what a balancer holds. With --check a new package is not on the host.
- name: Install the package
  ansible.builtin.apt:
    deb: /var/cache/solovip.deb
  throttle: 1
  register: solovip_installed
  when: solovip_current.rc != 0 and not (ansible_check_mode and solovip_copied is changed)
