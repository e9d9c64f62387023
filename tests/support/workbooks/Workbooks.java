import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.util.List;
import org.apache.poi.ss.util.CellRangeAddress;
import org.apache.poi.ss.util.CellReference;
import org.apache.poi.ss.util.CellUtil;
import org.apache.poi.xssf.usermodel.XSSFCell;
import org.apache.poi.xssf.usermodel.XSSFCellStyle;
import org.apache.poi.xssf.usermodel.XSSFFont;
import org.apache.poi.xssf.usermodel.XSSFRichTextString;
import org.apache.poi.xssf.usermodel.XSSFSheet;
import org.apache.poi.xssf.usermodel.XSSFWorkbook;

// Writes workbooks with Apache POI. `write.sh` runs it, and README.md says what each one shows.

static final String GRANTS =
        "leaf,state,grantor,grantee,data_sets,from,to,items,purposes,quota,processor,onward,basis,reason";
static final String CATALOGUE = "data_set,provider,state,sharing,title,condition,items,modes,personal_data,reason";

void main(String[] arguments) throws IOException {
    if (arguments[0].equals("fill")) {
        var template = Path.of(arguments[1]);
        save(filled(template), "poi/filled.xlsx");

        var forWorkbook = filled(template);
        forWorkbook.setForceFormulaRecalculation(true);
        save(forWorkbook, "poi/filled-for-workbook.xlsx");

        var forSheet = filled(template);
        forSheet.getSheetAt(0).setForceFormulaRecalculation(true);
        save(forSheet, "poi/filled-for-sheet.xlsx");
        return;
    }

    save(template(), arguments[1]);
    save(struck(), "poi/struck.xlsx");
    save(merged(), "poi/merged.xlsx");
    save(hidden(), "poi/hidden.xlsx");
    save(ordinary(), "poi/ordinary.xlsx");
    save(catalogue(), "poi/catalogue.xlsx");
}

/** The end and the quota follow from a number of days. Row 2 has an example, and rows 3 and 4 are empty. */
XSSFWorkbook template() {
    var book = new XSSFWorkbook();
    var sheet = sheet(book, "授权", GRANTS + ",days");

    for (int row = 2; row <= 4; row++) {
        cell(sheet, "G" + row).setCellFormula("IF(F%d=\"\",\"\",F%<d+O%<d)".formatted(row));
        cell(sheet, "J" + row).setCellFormula("IF(O%d=\"\",\"\",O%<d*10)".formatted(row));
        cell(sheet, "F" + row).setCellStyle(format(book, "yyyy-mm-dd"));
        cell(sheet, "G" + row).setCellStyle(format(book, "yyyy-mm-dd"));
    }
    fill(sheet, 2, "example", 36_500);
    return book;
}

/** Fills rows 2 and 3 of a template that a spreadsheet has saved. The results of the formulas stay as they were. */
XSSFWorkbook filled(Path template) throws IOException {
    var book = new XSSFWorkbook(Files.newInputStream(template));
    fill(book.getSheetAt(0), 2, "care", 30);
    fill(book.getSheetAt(0), 3, "aid", 60);
    return book;
}

void fill(XSSFSheet sheet, int row, String purpose, int days) {
    cell(sheet, "D" + row).setCellValue("bozhou");
    cell(sheet, "E" + row).setCellValue("births");
    cell(sheet, "F" + row).setCellValue(LocalDate.of(2026, 1, 1));
    cell(sheet, "I" + row).setCellValue(purpose);
    cell(sheet, "O" + row).setCellValue(days);
}

XSSFWorkbook struck() {
    var book = new XSSFWorkbook();
    var sheet = sheet(book, "授权", GRANTS,
            ",,,bozhou,births,,,date,cell",
            ",,,bozhou,births,,,,part",
            ",,,bozhou,births,,,,cells",
            ",,,bozhou,births,,,,row",
            ",,,bozhou,births,,,,column,,,yes",
            ",,,bozhou,births,,,date,condition",
            ",,,bozhou,births,,,,plain");
    var struck = struckStyle(book);

    cell(sheet, "H2").setCellStyle(struck);
    cell(sheet, "H3").setCellValue(partlyStruck(book, "date", "; place"));
    sheet.getRow(3).forEach(cell -> cell.setCellStyle(struck));
    sheet.getRow(4).setRowStyle(struck);
    sheet.setDefaultColumnStyle(CellReference.convertColStringToIndex("L"), struck);

    var formats = sheet.getSheetConditionalFormatting();
    var rule = formats.createConditionalFormattingRule("$I7=\"condition\"");
    rule.createFontFormatting();
    book.getStylesSource().getDxfAt(0).getFont().addNewStrike();
    formats.addConditionalFormatting(new CellRangeAddress[] {CellRangeAddress.valueOf("H7")}, rule);
    return book;
}

XSSFWorkbook merged() {
    var book = new XSSFWorkbook();
    var sheet = sheet(book, "授权", GRANTS,
            ",,,bozhou,births,,,,care,1000",
            ",,,bozhou,births,,,,aid",
            ",,,bozhou,births,,,date",
            ",,,bozhou,births,,,,audit");

    sheet.addMergedRegion(CellRangeAddress.valueOf("J2:J3"));
    sheet.addMergedRegion(CellRangeAddress.valueOf("H4:I4"));

    cell(sheet, "J5").setCellValue(50_000);
    cell(sheet, "J5").setCellStyle(format(book, "#,##0,"));
    return book;
}

XSSFWorkbook hidden() {
    var book = new XSSFWorkbook();
    var sheet = sheet(book, "授权", GRANTS,
            ",,,bozhou,births,,,,shown",
            ",,,bozhou,births,,,,hidden",
            ",,,bozhou,births,,,,onward,,,yes",
            ",,,bozhou,births,,,,filtered");

    sheet.getRow(2).setZeroHeight(true);
    sheet.setColumnHidden(CellReference.convertColStringToIndex("L"), true);

    sheet.setAutoFilter(CellRangeAddress.valueOf("A1:N5"));
    var filter = sheet.getCTWorksheet().getAutoFilter().addNewFilterColumn();
    filter.setColId(CellReference.convertColStringToIndex("I"));
    var values = filter.addNewFilters();
    List.of("shown", "hidden", "onward").forEach(value -> values.addNewFilter().setVal(value));
    sheet.getRow(4).setZeroHeight(true);

    sheet(book, "草稿", GRANTS, ",,,bozhou,births,,,,draft");
    book.setSheetHidden(1, true);
    return book;
}

XSSFWorkbook ordinary() {
    var book = new XSSFWorkbook();
    var notes = sheet(book, "说明", "填表说明", "state,状态", "quota,行数上限", "旧的说明");
    cell(notes, "A4").setCellStyle(struckStyle(book));

    var sheet = sheet(book, "授权", "2026年授权台账", GRANTS + ",备注",
            ",,,bozhou,births,２０２６－０１－０１,,date,care,１，２５０,,,,,作废的备注",
            ",,,,births,2026-01-01,,,aid,500");
    sheet.addMergedRegion(CellRangeAddress.valueOf("A1:O1"));
    sheet.addMergedRegion(CellRangeAddress.valueOf("D3:D4"));
    sheet.addMergedRegion(CellRangeAddress.valueOf("G3:G4"));
    sheet.setColumnHidden(0, true);

    cell(sheet, "G3").setCellValue(LocalDateTime.of(2098, 12, 31, 9, 30));
    cell(sheet, "G3").setCellStyle(format(book, "yyyy/m/d"));
    cell(sheet, "O3").setCellStyle(struckStyle(book));
    return book;
}

XSSFWorkbook catalogue() {
    var book = new XSSFWorkbook();
    var struck = sheet(book, "划掉", CATALOGUE, "deeds,,,,Deeds");
    cell(struck, "G2").setCellValue(partlyStruck(book, "plot", "; owner"));

    var hidden = sheet(book, "隐藏", CATALOGUE,
            "deeds,,,,Deeds,,plot",
            "deeds,,,,Deeds,,owner",
            "plots,,,,Plots",
            "wills,,,,Wills");
    hidden.getRow(2).setZeroHeight(true);
    hidden.getRow(4).setZeroHeight(true);
    return book;
}

/** Adds a sheet with a row for each line of texts. */
XSSFSheet sheet(XSSFWorkbook book, String name, String... lines) {
    var sheet = book.createSheet(name);

    for (var line : lines) {
        var row = sheet.createRow(sheet.getPhysicalNumberOfRows());
        var texts = line.split(",");

        for (int column = 0; column < texts.length; column++) {
            if (!texts[column].isEmpty()) {
                row.createCell(column).setCellValue(texts[column]);
            }
        }
    }
    return sheet;
}

XSSFCell cell(XSSFSheet sheet, String name) {
    var place = new CellReference(name);
    return (XSSFCell) CellUtil.getCell(CellUtil.getRow(place.getRow(), sheet), place.getCol());
}

XSSFCellStyle format(XSSFWorkbook book, String code) {
    var style = book.createCellStyle();
    style.setDataFormat(book.createDataFormat().getFormat(code));
    return style;
}

XSSFFont struckFont(XSSFWorkbook book) {
    var font = book.createFont();
    font.setStrikeout(true);
    return font;
}

XSSFCellStyle struckStyle(XSSFWorkbook book) {
    var style = book.createCellStyle();
    style.setFont(struckFont(book));
    return style;
}

XSSFRichTextString partlyStruck(XSSFWorkbook book, String plain, String struck) {
    var text = new XSSFRichTextString(plain);
    text.append(struck, struckFont(book));
    return text;
}

void save(XSSFWorkbook book, String path) throws IOException {
    try (var file = Files.newOutputStream(Path.of(path))) {
        book.write(file);
    }
}
