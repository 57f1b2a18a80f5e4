package plugins

const (
	utilsPlugins   = "ansible_collections.ansible.utils.plugins."
	generalFilters = "ansible_collections.community.general.plugins.filter."
)

// deprecatedValidator is that of ansible.utils before 6.1. Later series than 2.19 warn about what it calls.
const deprecatedValidator = "39febfd9b1f02fde688c270b85a29693"

// comparedSources has, for each Python module, the first 32 digits of the SHA-256 of the versions that the native
// filters were compared with: ansible.utils 5.1.2, 6.0.0 and 6.1.1; community.general 10.7.6, 11.4.2, 12.0.1 and
// 14.0.1; netaddr 1.3.0. docs/develop/new-filter.md says how to add one.
var comparedSources = map[string][]string{
	utilsPlugins + "filter.ipaddr":                        {"fbbbf872b155feb9020293eac6151fd0", "1f5a4407d2e91b7c344c795ba2189c1f"},
	utilsPlugins + "filter.ipv4":                          {"3c6de45a25dd966988f545d0daf22af1"},
	utilsPlugins + "filter.ipv6":                          {"b8f517a01193ab2a7d9406971cb31a55"},
	utilsPlugins + "filter.ipwrap":                        {"9c18c1eac1f64f96be33092541430edb", "cc4c6936d1c469c098888f328be3f81c"},
	utilsPlugins + "plugin_utils.base.ipaddr_utils":       {"f84645e04c4fe91599ec661a394b692e", "de9d9d9c63f5a236e35b9575fa748c42"},
	utilsPlugins + "module_utils.common.argspec_validate": {deprecatedValidator, "08e076ec280e92f6c7423c181aeef77d"},

	generalFilters + "dict": {"4bbb8fbd6d5626cc0dc906f4c7eea74a", "df10b0bc446e7d41ffda1550986fefe9"},

	"netaddr":               {"a2869e2ca59a2862828ca8a476044273"},
	"netaddr.ip":            {"9e5dc7ffefd4a5131467188c94263f33"},
	"netaddr.ip.sets":       {"9280b43703cb0ae42fa310224e421a03"},
	"netaddr.strategy.ipv4": {"2e68bbb4d93e19fc9adc238a14d72a9f"},
	"netaddr.strategy.ipv6": {"5af5a0c6c0246be1173f5954afa9eaae"},
}
