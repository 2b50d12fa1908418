using static System.Net.WebUtility;

namespace MultiDc.Fleet;

/// <summary>The live page. It has no script: the browser loads it again every two seconds. Every text from outside is encoded.</summary>
internal static class FleetPage
{
    /// <summary>More devices do not fit on the page.</summary>
    public const int MaxListed = 300;

    private static readonly string Style = ReadStyle();

    public static string Of(string datacenter, Device[] devices, DateTimeOffset now)
    {
        var silent = devices.Count(static device => device.IsSilent);
        var sections = devices.GroupBy(static device => device.Datacenter).OrderBy(static group => group.Key, StringComparer.Ordinal);
        return Frame(datacenter, $"""
            <dl>
              <div><dt>reporting</dt><dd>{devices.Length - silent}</dd></div>
              <div class="{(silent > 0 ? "silent" : "")}"><dt>silent</dt><dd>{silent}</dd></div>
              <div><dt>reports stored</dt><dd>{devices.Sum(static device => device.Reports):N0}</dd></div>
            </dl>
            <main>{string.Concat(sections.Select(group => Section(group.Key, [.. group], now)))}</main>
            {(devices.Length == 0 ? "<p>No device has reported yet.</p>" : "")}
            {(devices.Length == MaxListed ? $"<p>These are the first {MaxListed} devices.</p>" : "")}
            """);
    }

    public static string OfProblem(string datacenter, string problem) =>
        Frame(datacenter, $"""<p class="silent">The devices cannot be read now. {HtmlEncode(problem)}</p>""");

    private static string Frame(string datacenter, string body) => $"""
        <!doctype html>
        <html lang="en">
        <meta charset="utf-8">
        <meta name="viewport" content="width=device-width, initial-scale=1">
        <meta http-equiv="refresh" content="2">
        <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
        <title>Fleet</title>
        <style>{Style}</style>
        <header><h1>Fleet</h1><p>All devices, as {HtmlEncode(datacenter)} reads them from MultiDc</p></header>
        {body}
        </html>
        """;

    private static string Section(string datacenter, Device[] devices, DateTimeOffset now) => $"""
        <section>
          <h2>{HtmlEncode(datacenter)} <small>{devices.Count(static device => !device.IsSilent)} of {devices.Length} reporting</small></h2>
          <ul>{string.Concat(devices.Select(device => Row(device, now)))}</ul>
        </section>
        """;

    private static string Row(Device device, DateTimeOffset now) => $"""
        <li class="{(device.IsSilent ? "silent" : "")}">
          <div><b>{HtmlEncode(device.Name)}</b><small>{(device.IsSilent ? "silent, " : "")}{Age(now - device.ReportedAt)} ago</small></div>
          <svg viewBox="0 0 96 28" aria-hidden="true"><polyline points="{Curve(device.Celsius)}"/></svg>
          <span>{device.Celsius[^1]:0.0} °C</span>
        </li>
        """;

    private static string Age(TimeSpan age) =>
        age.TotalMinutes < 2 ? $"{Math.Max(0, age.TotalSeconds):0} s"
        : age.TotalHours < 2 ? $"{age.TotalMinutes:0} min"
        : $"{age.TotalHours:0} h";

    // The newest value is at the right edge.
    private static string Curve(double[] values)
    {
        var (middle, range) = ((values.Min() + values.Max()) / 2, Math.Max(1, values.Max() - values.Min()));
        var left = 98 - (values.Length * 4);
        return string.Join(' ', values.Select((value, i) => $"{left + (i * 4)},{14 - ((value - middle) / range * 24):0.0}"));
    }

    private static string ReadStyle()
    {
        using var reader = new StreamReader(typeof(FleetPage).Assembly.GetManifestResourceStream("fleet.css")!);
        return reader.ReadToEnd();
    }
}
