import{a,b,c}from"./chunk-ZYMTY4FH.js";import"./chunk-2KH6M5XL.js";import"./chunk-O36ZYSOG.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
