using System.Globalization;
using System.Net;

namespace MultiDc.Trials;

/// <summary>What all plots share.</summary>
internal static class Svg
{
    private static readonly string[] Colours =
        ["#8a8f98", "#2563eb", "#0d9488", "#d97706", "#9333ea", "#be123c", "#111827", "#65a30d", "#db2777", "#38bdf8", "#78350f"];

    public static void Begin(TextWriter output, int width, int height)
    {
        output.Write($"""<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" """);
        output.WriteLine("""font-family="sans-serif" font-size="12">""");
        output.WriteLine($"""<rect width="{width}" height="{height}" fill="#ffffff"/>""");
    }

    public static string ColourOf(string[] names, string name) => Colours[Array.IndexOf(names, name) % Colours.Length];

    public static void Text(TextWriter output, int x, int y, string text, string attributes = "") =>
        output.WriteLine($"""<text x="{x}" y="{y}" {attributes}>{WebUtility.HtmlEncode(text)}</text>""");

    public static string Number(double value) => value.ToString("0.#", CultureInfo.InvariantCulture);
}
