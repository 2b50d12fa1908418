using System.Drawing;
using System.Globalization;
using System.Net;
using System.Net.Mail;
using System.Numerics;
using System.Text;
using System.Text.RegularExpressions;
using MultiDc.StateCorpus.States.Generated;

namespace MultiDc.StateCorpus.Cases;

/// <summary>Numbers, times, tuples and other single values of the base library.</summary>
internal static class ScalarCases
{
    private static readonly DateTime Morning = new DateTime(2027, 1, 2, 9, 0, 0, DateTimeKind.Utc).AddTicks(1234567);
    private static readonly Guid Id = new("0f8fad5b-d9cb-469f-a165-70867728950e");

    public static void AddTo(Corpus corpus)
    {
        AddNumbers(corpus);
        AddTimes(corpus);
        AddTuples(corpus);
        AddOthers(corpus);
    }

    private static void AddNumbers(Corpus corpus)
    {
        Scalar(corpus, "bool", true, Print);
        Scalar(corpus, "byte", (byte)255, Print);
        Scalar(corpus, "int", int.MinValue, Print);
        Scalar(corpus, "zero", 0, Print);
        Scalar(corpus, "long", long.MaxValue, Print);
        Scalar(corpus, "ulong", ulong.MaxValue, Print);
        Scalar(corpus, "float", 0.1f, Print);
        Scalar(corpus, "double", 0.1 + 0.2, Print);
        Scalar(corpus, "decimal", 19.99m, Print);
        Scalar(corpus, "decimal-precise", 1234567890.1234567890123456789m, Print);
        Scalar(corpus, "enum", DayOfWeek.Friday, Print);
        Scalar(corpus, "enum-flags", FileShare.Read | FileShare.Delete, Print);
        corpus.Member("scalar/enum-undefined", () => (DayOfWeek)42, Print);
        corpus.Member("scalar/decimal-scale", () => 1.50m, Print);
        corpus.Member("scalar/decimal-whole", () => new[] { 5m, decimal.MaxValue }, v => $"{v[0]:F2} | {v[1]:F0}");
        corpus.Member("scalar/decimal-zero-scale", () => 0.00m, Print).MayDiffer = true;
        corpus.Member("scalar/negative-zero", () => -0.0, Print).MayDiffer = true;
        corpus.Member("scalar/double-tiny", () => 1e-300, Print);
        corpus.Member("scalar/double-edge", () => new[] { double.NaN, double.NegativeInfinity, double.Epsilon, double.MaxValue }, InOrder);
        corpus.Member("scalar/nullable-zero", () => (int?)0, Print);
        corpus.Member("scalar/nullable-null", () => (int?)null, Print);
        corpus.Add("scalar/NaN/printed", () => Box.Of<object>(double.NaN), v => Print(v.Payload));
        corpus.Everywhere("scalar/BigInteger", () => BigInteger.Pow(10, 30), Print);
        corpus.Member("scalar/Half", () => (Half)1.5, Print);
        corpus.Member("scalar/Int128", () => Int128.MinValue, Print);
        corpus.Member("scalar/nint", () => (nint)7, Print, refusable: true);
        corpus.Everywhere("scalar/Complex", () => new Complex(1, 2), Print, refusable: true);
        corpus.Member("scalar/Vector3", () => new Vector3(1, 0, 3), Print);
        corpus.Member("scalar/Matrix3x2", () => new Matrix3x2(1, 2, 3, 4, 5, 6), Print, refusable: true);
    }

    private static void AddTimes(Corpus corpus)
    {
        Scalar(corpus, "DateTime-utc", Morning, v => $"{v:O}");
        Scalar(corpus, "DateTime-local", Morning.ToLocalTime(), v => $"{v:O}");
        Scalar(corpus, "DateTime-unspecified", new DateTime(2027, 3, 28, 2, 30, 0), v => $"{v:O}");
        Scalar(corpus, "DateTimeOffset", new DateTimeOffset(Morning).ToOffset(TimeSpan.FromHours(5.5)), v => $"{v:O}");
        Scalar(corpus, "TimeSpan", TimeSpan.FromTicks(-1234567890123), Print);
        Scalar(corpus, "DateOnly", new DateOnly(2027, 1, 2), v => $"{v:O}");
        Scalar(corpus, "TimeOnly", TimeOnly.FromDateTime(Morning), v => $"{v:O}");
        corpus.Member("scalar/DateTime-limits", () => new[] { DateTime.MinValue, DateTime.MaxValue }, v => $"{v[0]:O} | {v[1]:O}");
        corpus.Member("scalar/DateTime-earliest-utc", () => new DateTime(0, DateTimeKind.Utc), v => $"{v:O}").MayDiffer = true;
        corpus.Member("scalar/TimeZoneInfo", () => TimeZoneInfo.Utc, v => v.Id, refusable: true);
    }

    private static void AddTuples(Corpus corpus)
    {
        corpus.Everywhere("tuple/ValueTuple", () => (1, "a"), Print);
        corpus.Everywhere("tuple/Tuple", () => Tuple.Create(0, "a"), Print);
        corpus.Member("tuple/nine", () => (1, 2, 3, 4, 5, 6, 7, 8, "nine"), Print);
        corpus.Everywhere("tuple/KeyValuePair", () => KeyValuePair.Create("a", 1), Print);
        corpus.Key("tuple/ValueTuple", (1, "a"), Print, refusable: true);
    }

    private static void AddOthers(Corpus corpus)
    {
        Scalar(corpus, "char", 'é', Print);
        Scalar(corpus, "Guid", Id, Print);
        Scalar(corpus, "Uri", new Uri("https://ada@example.com/a%20b?q=1#part"), v => v.OriginalString);
        Scalar(corpus, "Version", new Version(1, 2, 3), Print);
        corpus.Add("scalar/Guid/printed", () => Box.Of(new Dictionary<string, object> { ["id"] = Id }), v => InOrder(v.Payload));
        corpus.Member("scalar/Uri-relative", () => new Uri("/a/b", UriKind.Relative), v => $"{v} | {v.IsAbsoluteUri}");
        corpus.Member("scalar/IPAddress", () => IPAddress.Parse("2001:db8::1"), Print);
        corpus.Member("scalar/IPEndPoint", () => IPEndPoint.Parse("192.0.2.1:80"), Print);
        corpus.Member("scalar/IPNetwork", () => IPNetwork.Parse("192.0.2.0/24"), Print, refusable: true);
        corpus.Member("scalar/MailAddress", () => new MailAddress("ada@example.com", "Ada"), Print, refusable: true);
        corpus.Member("scalar/Rune", () => new Rune(0x1F600), Print, refusable: true);
        corpus.Member("scalar/Range", () => 1..^2, Print, refusable: true);
        corpus.Everywhere("scalar/StringBuilder", () => new StringBuilder("text"), Print, refusable: true);
        corpus.Member("scalar/Regex", () => new Regex("^a+$", RegexOptions.IgnoreCase), v => $"{v} | {v.IsMatch("AA")}");
        corpus.Member("scalar/CultureInfo", () => CultureInfo.InvariantCulture, v => v.EnglishName, refusable: true);
        corpus.Member("scalar/Type", () => typeof(List<int>), Print, refusable: true);
        corpus.Member("scalar/Color", () => Color.FromArgb(1, 2, 3, 4), v => $"{v.ToArgb()}");
        corpus.Member("scalar/Rectangle", () => new Rectangle(1, 2, 3, 4), Print);
        corpus.Member("scalar/BinaryData", () => new BinaryData("text"), Print, refusable: true);
        corpus.Member("scalar/Lazy", () => new Lazy<int>(() => 7), v => $"{v.Value}", refusable: true);
        corpus.Member("scalar/Random", () => new Random(7), v => $"{v.Next()}", refusable: true);
        corpus.Member("scalar/MemoryStream", () => new MemoryStream([1, 2]), v => InOrder(v.ToArray()), refusable: true);
        corpus.Member("scalar/Exception", () => new InvalidOperationException("failed"), v => v.Message, refusable: true);
    }

    // JSON has no type name for these values. In a member of type object, the content must survive, but the type may change as before.
    private static void Scalar<T>(Corpus corpus, string name, T value, Func<T, string> observe)
        where T : notnull
    {
        name = $"scalar/{name}";
        corpus.Member(name, () => value, observe).IsRequiredInBinary = true;
        corpus.Root(name, () => value, observe);
        corpus.Key(name, value, observe, refusable: value is TimeOnly);
        corpus.Untyped(name, () => value, observe).MayDiffer = true;
        corpus.Add($"{name}/object-content", () => Box.Of<object>(value), v => ContentOf(v.Payload), Corpus.Payload);
    }

    private static string ContentOf(object value) => value is BigInteger ? Print(value) : AsJson(value);
}
