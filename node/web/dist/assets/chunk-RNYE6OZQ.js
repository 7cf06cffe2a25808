import{wa as r,xa as o}from"./chunk-AVRB36PD.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
