using System.Text;

namespace MultiDc.Consul.Tests.Conformance;

internal sealed partial class Table
{
    private async Task ValuesAsync()
    {
        Row(1, "an absent key has an index and no body", await ReadAsync("/v1/kv/a"), "404");
        Row(2, "a put", await api.PutAsync("/v1/kv/a", "x"), "200 true");
        var a = await ReadAsync("/v1/kv/a");
        Row(3, "an entry", a.Pick("# 0.Key 0.Value 0.Flags 0.LockIndex 0.Session"), "200 1 a eA== 0 0 -");
        Row(4, "the index of a key is its ModifyIndex", a.Index, a["0.ModifyIndex"]);
        await api.GivenAsync("/v1/kv/other", "x");
        Row(5, "another key does not change the index", (await ReadAsync("/v1/kv/a")).Index, $"{a.Index}");
        await api.GivenAsync("/v1/kv/e");
        Row(6, "an empty value is null", await PickAsync("/v1/kv/e", "0.Value"), "200 null");

        await api.SendContentAsync("PUT", "/v1/kv/b", new ByteArrayContent([0x00, 0xFF]));
        var raw = await ReadAsync("/v1/kv/b?raw");
        Row(7, "raw gives the bytes", $"{raw.Status} {Convert.ToHexString(raw.Body)}", "200 00FF");
        Differs(7, "the type of raw bytes", raw.MediaType, "text/plain", "application/octet-stream",
            "Consul 1.7 guesses the type, so a browser may run a value; later releases say text/plain");
        Row(8, "raw of an absent key", await ReadAsync("/v1/kv/none?raw"), "404");

        await api.GivenAsync("/v1/kv/f?flags=16210313421097356768");
        Row(14, "flags have 64 bits", await PickAsync("/v1/kv/f", "0.Flags"), "200 16210313421097356768");
        Differs(15, "negative flags", await api.PutAsync("/v1/kv/f?flags=-1"), "400 *", "500 *", Retried);

        Row(28, "a value of 512 KiB", await api.PutAsync("/v1/kv/large", new string('x', 524_288)), "200 true");
        Row(28, "one byte more", await api.PutAsync("/v1/kv/big", new string('x', 524_289)), "413 *");
        Row(28, "nothing is written", await ReadAsync("/v1/kv/big"), "404");
        await api.SendContentAsync("PUT", "/v1/kv/o", new StringContent("a=b", Encoding.UTF8, "application/x-www-form-urlencoded"));
        Row(29, "a form is a value like any other", await ReadAsync("/v1/kv/o?raw"), "200 a=b");
    }

    private async Task CompareAndSetAsync()
    {
        Row(9, "cas on an absent key", await api.PutAsync("/v1/kv/c?cas=50", "1"), "200 false");
        Row(9, "it stays absent", await ReadAsync("/v1/kv/c"), "404");
        Row(10, "cas=0 creates", await api.PutAsync("/v1/kv/c?cas=0", "1"), "200 true");
        Row(11, "cas=0 does not overwrite", await api.PutAsync("/v1/kv/c?cas=0", "2"), "200 false");
        var first = await ReadAsync("/v1/kv/c");
        Row(12, "cas with the ModifyIndex", await api.PutAsync($"/v1/kv/c?cas={first.Index}", "3"), "200 true");
        var second = await ReadAsync("/v1/kv/c");
        Row(12, "the index rises", second.Index > first.Index);
        Row(12, "CreateIndex stays", second["0.CreateIndex"], first["0.CreateIndex"]);
        Row(13, "cas with an old index", await api.PutAsync($"/v1/kv/c?cas={first.Index}", "4"), "200 false");
        Row(16, "the same value again", await api.PutAsync("/v1/kv/c", "3"), "200 true");
        Row(16, "ModifyIndex stays", await PickAsync("/v1/kv/c", "0.ModifyIndex"), $"200 {second.Index}");
        Row(30, "cas together with acquire", await api.PutAsync($"/v1/kv/c?cas=1&acquire={await api.CreateSessionAsync()}"), "400 *");

        Row(31, "a delete with a wrong index", await api.DeleteAsync("/v1/kv/c?cas=1"), "200 false");
        Row(32, "a delete with cas=0", await api.DeleteAsync("/v1/kv/c?cas=0"), "200 false");
        Row(32, "the key is still there", await ReadAsync("/v1/kv/c?raw"), "200 3");
        Row(33, "a delete with the ModifyIndex", await api.DeleteAsync($"/v1/kv/c?cas={second.Index}"), "200 true");
        Row(33, "the key is gone", await ReadAsync("/v1/kv/c"), "404");
        Row(34, "a delete of an absent key", await api.DeleteAsync("/v1/kv/c"), "200 true");
        Row(34, "the same with cas", await api.DeleteAsync("/v1/kv/c?cas=7"), "200 true");
    }

    private async Task KeysAsync()
    {
        await api.GivenAsync("/v1/kv/d%2Fx", "1");
        Row(17, "%2F is a slash", await PickAsync("/v1/kv/d/x", "0.Key"), "200 d/x");
        await api.GivenAsync("/v1/kv/d%252Fx", "2");
        Row(18, "%252F is no slash", await PickAsync("/v1/kv/d/?keys", "*"), "200 [d/x]");
        await api.GivenAsync("/v1/kv/g/a%20b%3F%23%C3%BC%25/x", "3");
        Row(19, "any character", await PickAsync("/v1/kv/g/a%20b%3F%23%C3%BC%25/x", "0.Key"), "200 g/a b?#ü%/x");
        await api.GivenAsync("/v1/kv/g/");
        Row(20, "a folder is a key", await PickAsync("/v1/kv/g/?recurse", "*.Key"), "200 [g/,g/a b?#ü%/x]");
        await api.PutAsync("/v1/kv/h//i", "4");
        Differs(21, "two slashes", await PickAsync("/v1/kv/h//i", "0.Key"), "200 h//i", "301 *", "Consul redirects to another key");
        await api.GivenAsync("/v1/kv/dZ", "5");
        await api.GivenAsync("/v1/kv/da", "6");
        Row(22, "recurse orders by bytes", await PickAsync("/v1/kv/d?recurse", "*.Key"), "200 [d%2Fx,d/x,dZ,da]");
        Row(23, "recurse finds nothing", await ReadAsync("/v1/kv/zz?recurse"), "404");
        Row(24, "keys finds nothing", await ReadAsync("/v1/kv/zz?keys"), "404");

        await api.GivenAsync("/v1/kv/k/a");
        await api.GivenAsync("/v1/kv/k/k/a");
        Row(25, "a separator folds keys", await PickAsync("/v1/kv/k/?keys&separator=%2F", "*"), "200 [k/a,k/k/]");
        Row(26, "all keys", await PickAsync("/v1/kv/?keys", "*"), "200 *d/x,*,g/,*,k/k/a*");
        Row(27, "no key", await ReadAsync("/v1/kv/"), "400 Missing key nam*");
        Row(35, "a delete of a tree", await api.DeleteAsync("/v1/kv/k/?recurse"), "200 true");
        Row(35, "the tree is gone", await ReadAsync("/v1/kv/k/?recurse"), "404");
        Row(35, "other keys stay", await ReadAsync("/v1/kv/d/x?raw"), "200 1");
    }
}
