package avatar

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	stddraw "image/draw"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"
	"time"

	"golang.org/x/image/draw"

	"rotunda/internal/webp"
)

// Bounds of pictures, inclusive.
const (
	// UploadMax is the longest picture that is looked at, in bytes.
	UploadMax = 2 << 20
	// PictureMax is the longest picture that is kept, in bytes.
	PictureMax = 64 << 10
	// PictureSide is the side of the squares that pictures are made, in pixels; smaller ones stay as small as they are.
	PictureSide = 256

	// uploadSideMax and uploadPixelsMax bound what is decoded: at worst, a progressive JPEG without subsampling, 60 MiB. A
	// phone's camera has more pixels; whoever sends from one makes the picture smaller first.
	uploadSideMax   = 8192
	uploadPixelsMax = 4 << 20
)

// codec reads one format.
type codec struct {
	magic  func([]byte) bool
	config func(io.Reader) (image.Config, error)
	decode func(io.Reader) (image.Image, error)
	cost   func([]byte, image.Config) time.Duration // estimates the time of decode
}

// codecs are the formats that are taken. What an upload is follows from its first bytes: a name or header proves nothing.
var codecs = []codec{
	{starts("\x89PNG\r\n\x1a\n"), png.DecodeConfig, png.Decode, pngCost},
	{starts("\xff\xd8\xff"), jpeg.DecodeConfig, jpeg.Decode, jpegCost},
	{starts("GIF87a"), gif.DecodeConfig, gif.Decode, gifCost}, // the first picture of it
	{starts("GIF89a"), gif.DecodeConfig, gif.Decode, gifCost},
	{func(b []byte) bool { return len(b) >= 12 && string(b[:4]) == "RIFF" && string(b[8:12]) == "WEBP" }, webp.DecodeConfig, webp.Decode, webpCost},
}

func starts(magic string) func([]byte) bool {
	return func(b []byte) bool { return bytes.HasPrefix(b, []byte(magic)) }
}

// Square makes of an uploaded PNG, JPEG, GIF or WebP what is kept: the largest square in its middle, at most PictureSide
// wide, encoded anew as PNG where it is transparent and as JPEG otherwise, in at most PictureMax bytes. Nothing of the
// upload's bytes is kept, so no metadata, no second picture and no other file that may hide in it. Errors wrap ErrInvalid.
func Square(upload []byte) ([]byte, error) {
	c, err := codecOf(upload)
	if err != nil {
		return nil, err
	}
	img, err := c.decode(bytes.NewReader(upload))
	if err != nil || img.Bounds().Empty() {
		return nil, fmt.Errorf("picture: %w: cannot be read", ErrInvalid)
	}
	return encodeSquare(squared(img, orientation(upload)))
}

// codecOf returns the codec of an upload, unless decoding it would take too much memory or time. It decodes only the headers.
func codecOf(upload []byte) (*codec, error) {
	if len(upload) > UploadMax {
		return nil, fmt.Errorf("picture: %w: more than %d bytes", ErrInvalid, UploadMax)
	}
	for _, c := range codecs {
		if !c.magic(upload) {
			continue
		}
		size, err := c.config(bytes.NewReader(upload))
		if err != nil {
			return nil, fmt.Errorf("picture: %w: cannot be read", ErrInvalid)
		}
		w, h := size.Width, size.Height
		if w < 1 || h < 1 || w > uploadSideMax || h > uploadSideMax || w*h > uploadPixelsMax {
			return nil, fmt.Errorf("picture: %w: %d × %d pixels; the limit is %d in total and %d on each side", ErrInvalid, w, h, uploadPixelsMax, uploadSideMax)
		}
		if c.cost(upload, size) > decodingMax {
			return nil, fmt.Errorf("picture: %w: too complex to decode; make it smaller, or save it as an ordinary JPEG", ErrInvalid)
		}
		return &c, nil
	}
	return nil, fmt.Errorf("picture: %w: not PNG, JPEG, GIF or WebP", ErrInvalid)
}

// squared is the square in the middle of img, turned as its camera says.
func squared(img image.Image, o int) *image.RGBA {
	b := img.Bounds()
	side := min(b.Dx(), b.Dy())
	from := image.Rect(0, 0, side, side).Add(b.Min).Add(image.Pt((b.Dx()-side)/2, (b.Dy()-side)/2))
	to := image.Rect(0, 0, min(side, PictureSide), min(side, PictureSide))
	out := image.NewRGBA(to)
	small := reduced(img, from, max(1, side/(2*PictureSide))) // the filter takes 35 ns for each RGBA pixel, and up to 160 ns in other formats
	draw.CatmullRom.Scale(out, to, small, small.Bounds(), draw.Src, nil)
	return turn(out, o)
}

// reduced returns a square part of img with each block of factor × factor pixels averaged.
func reduced(img image.Image, from image.Rectangle, factor int) *image.RGBA {
	side := from.Dx() / factor
	out, rows := image.NewRGBA(image.Rect(0, 0, side, side)), image.NewRGBA(image.Rect(0, 0, side*factor, factor))
	for y, n := 0, uint64(factor*factor); y < side; y++ {
		convert(rows, img, from.Min.Add(image.Pt(0, y*factor)))
		for x := range side {
			var sums uint64 // 16 bits for each of four channels
			for row := range factor {
				for block := rows.Pix[row*rows.Stride+4*x*factor:][:4*factor]; len(block) >= 4; block = block[4:] {
					sums += uint64(block[0]) | uint64(block[1])<<16 | uint64(block[2])<<32 | uint64(block[3])<<48
				}
			}
			for channel := range 4 {
				out.Pix[y*out.Stride+4*x+channel] = uint8((sums>>(16*channel)&0xffff + n/2) / n)
			}
		}
	}
	return out
}

// convert fills dst with the part of img that begins at a point. It handles the formats for which package draw is slowest itself.
func convert(dst *image.RGBA, img image.Image, at image.Point) {
	colors, _ := img.(*image.YCbCr)
	transparent, _ := img.(*image.NYCbCrA)
	if transparent != nil {
		colors = &transparent.YCbCr
	} else if colors == nil || colors.SubsampleRatio != image.YCbCrSubsampleRatio410 && colors.SubsampleRatio != image.YCbCrSubsampleRatio411 {
		stddraw.Draw(dst, dst.Bounds(), img, at, stddraw.Src)
		return
	}
	for y := range dst.Rect.Dy() {
		for x := range dst.Rect.Dx() {
			chroma, alpha := colors.COffset(at.X+x, at.Y+y), 255
			r, g, b := color.YCbCrToRGB(colors.Y[colors.YOffset(at.X+x, at.Y+y)], colors.Cb[chroma], colors.Cr[chroma])
			if transparent != nil {
				alpha = int(transparent.A[transparent.AOffset(at.X+x, at.Y+y)])
			}
			pixel := dst.Pix[y*dst.Stride+4*x:][:4]
			pixel[0], pixel[1], pixel[2], pixel[3] = uint8(int(r)*alpha/255), uint8(int(g)*alpha/255), uint8(int(b)*alpha/255), uint8(alpha)
		}
	}
}

// encodeSquare encodes in at most PictureMax bytes.
func encodeSquare(img *image.RGBA) ([]byte, error) {
	var b bytes.Buffer
	if !img.Opaque() {
		if err := png.Encode(&b, img); err != nil {
			return nil, fmt.Errorf("encode a picture: %v", err)
		}
		if b.Len() <= PictureMax {
			return b.Bytes(), nil
		}
		flat := image.NewRGBA(img.Bounds())
		stddraw.Draw(flat, flat.Bounds(), image.NewUniform(color.White), image.Point{}, stddraw.Src)
		stddraw.Draw(flat, flat.Bounds(), img, image.Point{}, stddraw.Over)
		img = flat
	}
	// 256 × 256 pixels of noise have 33 KiB at quality 75; the loop is for pictures that are worse than noise.
	for quality := 85; quality > 0; quality -= 20 {
		b.Reset()
		if err := jpeg.Encode(&b, img, &jpeg.Options{Quality: quality}); err != nil {
			return nil, fmt.Errorf("encode a picture: %v", err)
		}
		if b.Len() <= PictureMax {
			return b.Bytes(), nil
		}
	}
	return nil, fmt.Errorf("picture: %w: does not fit into %d bytes", ErrInvalid, PictureMax)
}
