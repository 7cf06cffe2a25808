import{a,b}from"./chunk-Q67OOXQT.js";import"./chunk-T7MMZPLP.js";import"./chunk-OMUMBT4A.js";export{b as Earlier,a as Missed};
